# The image of the operator. `make image` builds it and passes the version and the commit.
#
# Both base images can be replaced, for example by copies in your own registry.
# The released binaries come from this image. The older Debian of the builder lets them run with an older libc.
ARG BUILDER=docker.io/library/rust:1.100-bookworm
ARG BASE=gcr.io/distroless/cc-debian13:nonroot

FROM ${BUILDER} AS builder
ARG COMMIT=""
# `dist` takes longer to build than `release`, but its binary is smaller by a third.
ARG PROFILE=release
ENV MULTIGRES_OPERATOR_COMMIT=${COMMIT}
WORKDIR /src
COPY . .
# The allocator supports only one page size, and some arm64 machines use pages of 64 KiB.
RUN if [ "$(uname -m)" = aarch64 ]; then export JEMALLOC_SYS_WITH_LG_PAGE=16; fi; \
    cargo install --locked --features otlp --profile "${PROFILE}" --path . --root /out
# The agent runs in the images of PostgreSQL and Multigres, so it is linked statically.
RUN target="$(uname -m)-unknown-linux-musl"; \
    [ -d "$(rustc --print target-libdir --target "$target")" ] || rustup target add "$target"; \
    cargo install --locked --profile agent --target "$target" --path agent --root /out

FROM ${BASE}
ARG COMMIT=""
ARG VERSION=""
LABEL org.opencontainers.image.title="multigres-operator" \
      org.opencontainers.image.description="Kubernetes operator for Multigres: PostgreSQL with gateways, connection poolers and automatic failover" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${COMMIT}"
COPY --from=builder /out/bin/multigres-operator /out/bin/multigres-agent /usr/local/bin/
USER 65532:65532
ENTRYPOINT ["/usr/local/bin/multigres-operator"]
CMD ["run"]
