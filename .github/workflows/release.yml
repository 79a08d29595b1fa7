# Builds, tests and publishes a version when its tag is pushed.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
    - uses: actions/checkout@v6
    - uses: actions/setup-go@v6
      with:
        go-version: "1.27"
        cache: false
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
    - name: The tag is the version
      run: test "$GITHUB_REF_NAME" = "v$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -n 1)"
    - name: make test-all, as root
      run: sudo --preserve-env env "PATH=$PATH" make real-nodes test-all

  image:
    needs: test
    strategy:
      matrix:
        include:
        - architecture: amd64
          runner: ubuntu-24.04
        - architecture: arm64
          runner: ubuntu-24.04-arm
    runs-on: ${{ matrix.runner }}
    permissions:
      contents: read
      packages: write
    steps:
    - uses: actions/checkout@v6
    - uses: ./.github/actions/published-names
    - uses: docker/login-action@v4
      with:
        registry: ghcr.io
        username: ${{ github.actor }}
        password: ${{ secrets.GITHUB_TOKEN }}
    - uses: docker/setup-buildx-action@v4
    - id: version
      run: echo "number=${GITHUB_REF_NAME#v}" >> "$GITHUB_OUTPUT"
    - uses: docker/build-push-action@v7
      with:
        context: .
        push: true
        provenance: mode=max
        sbom: true
        build-args: |
          PROFILE=dist
          VERSION=${{ steps.version.outputs.number }}
          COMMIT=${{ github.sha }}
        tags: ${{ env.REGISTRY }}/multigres-operator:${{ steps.version.outputs.number }}-${{ matrix.architecture }}

  publish:
    needs: image
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
    steps:
    - uses: actions/checkout@v6
    - uses: ./.github/actions/published-names
    - uses: docker/login-action@v4
      with:
        registry: ghcr.io
        username: ${{ github.actor }}
        password: ${{ secrets.GITHUB_TOKEN }}
    - uses: docker/setup-buildx-action@v4
    - name: One image for both architectures
      run: |
        version="${GITHUB_REF_NAME#v}"
        image="$REGISTRY/multigres-operator"
        docker buildx imagetools create --tag "$image:$version" \
          "$image:$version-amd64" "$image:$version-arm64"
    - name: The files of the release, with the binaries of the images
      run: |
        version="${GITHUB_REF_NAME#v}"
        mkdir "$RUNNER_TEMP/binaries"
        for architecture in amd64 arm64; do
          container="$(docker create --platform "linux/$architecture" "$REGISTRY/multigres-operator:$version-$architecture")"
          docker cp "$container:/usr/local/bin/multigres-operator" "$RUNNER_TEMP/binaries/$architecture"
        done
        make dist BINARIES="$RUNNER_TEMP/binaries" REGISTRY="$REGISTRY"
    - name: The chart
      run: helm push "dist/multigres-operator-${GITHUB_REF_NAME#v}.tgz" "oci://$REGISTRY/charts"
    - name: The release
      env:
        GH_TOKEN: ${{ github.token }}
      run: gh release create "$GITHUB_REF_NAME" dist/* --title "$GITHUB_REF_NAME" --notes-file CHANGELOG.md --verify-tag
