//! Parses references of images.

/// Maximum length of a repository without its host.
const MAX_PATH: usize = 255;
const OFFICIAL: &str = "library/";
/// Images of PostgreSQL without pgctld and pgBackRest.
const STOCK_POSTGRES: [&str; 13] = [
    "library/postgres",
    "ankane/pgvector",
    "bitnami/postgresql",
    "bitnamilegacy/postgresql",
    "chainguard/postgres",
    "citusdata/citus",
    "paradedb/paradedb",
    "pgrouting/pgrouting",
    "pgvector/pgvector",
    "postgis/postgis",
    "supabase/postgres",
    "timescale/timescaledb",
    "timescale/timescaledb-ha",
];
/// Further ones, which are built for CloudNativePG.
const CLOUDNATIVE: [&str; 4] = [
    "cloudnative-pg/postgis",
    "cloudnative-pg/postgresql",
    "tensorchord/cloudnative-pgvecto.rs",
    "tensorchord/cloudnative-vectorchord",
];
/// Digest algorithms and the number of their hexadecimal digits.
const DIGESTS: [(&str, usize); 3] = [("sha256", 64), ("sha384", 96), ("sha512", 128)];

/// An image reference as container runtimes parse it (`github.com/distribution/reference`):
/// `[domain/]path[:tag][@digest]`.
pub struct Reference<'a> {
    /// Domain and path.
    name: &'a str,
    /// The repository without its domain.
    path: &'a str,
    domain: Option<&'a str>,
    tag: Option<&'a str>,
    digest: Option<&'a str>,
}

impl<'a> Reference<'a> {
    /// Parses a reference. None if container runtimes do not accept it.
    pub fn parse(text: &'a str) -> Option<Self> {
        Some(Self::split(text)).filter(Self::is_legal)
    }

    /// Splits a reference without validating it, which is much cheaper.
    pub fn split(text: &'a str) -> Self {
        // Tags and digests contain no slash, so search for them only after the last one.
        let last = text.bytes().rposition(|c| c == b'/').map_or(0, |slash| slash + 1);
        let (place, last) = text.split_at(last);
        let (last, digest) = cut(last, b'@');
        let (last, tag) = cut(last, b':');
        let name = &text[..place.len() + last.len()];
        // A path has no uppercase letters, so a first part with one is a host.
        let is_domain = |first: &str| {
            first == "localhost" || first.bytes().any(|c| matches!(c, b'.' | b':') || c.is_ascii_uppercase())
        };
        let (domain, path) = match cut(name, b'/') {
            (first, Some(rest)) if is_domain(first) => (Some(first), rest),
            _ => (None, name),
        };
        Self { name, path, domain, tag, digest }
    }

    /// True if container runtimes accept the reference.
    pub fn is_legal(&self) -> bool {
        self.whole_path() <= MAX_PATH
            && !is_identifier(self)
            && self.domain.is_none_or(is_host_and_port)
            && self.path.as_bytes().split(|c| *c == b'/').all(is_component)
            && self.tag.is_none_or(is_tag)
            && self.digest.is_none_or(is_digest)
    }

    /// True if the reference has a digest that container runtimes do not accept.
    pub fn has_illegal_digest(&self) -> bool {
        self.digest.is_some_and(|digest| !is_digest(digest))
    }

    /// Length of the full repository. Container runtimes add `library/` to a single name on Docker Hub.
    fn whole_path(&self) -> usize {
        let is_official = self.is_on_docker_hub() && !self.path.contains('/');
        self.path.len() + if is_official { OFFICIAL.len() } else { 0 }
    }

    fn is_on_docker_hub(&self) -> bool {
        self.domain.is_none_or(|domain| matches!(domain, "docker.io" | "index.docker.io"))
    }

    /// True if the reference may later point to another image.
    pub fn is_floating(&self) -> bool {
        self.digest.is_none() && self.tag.is_none_or(|tag| tag == "latest")
    }

    /// True for PostgreSQL's official image.
    pub fn is_official_postgres(&self) -> bool {
        self.is_on_docker_hub() && matches!(self.path, "postgres" | "library/postgres")
    }

    /// True for PostgreSQL's official image, a copy of it in a mirror of Docker Hub, and other common images.
    pub fn is_stock_postgres(&self) -> bool {
        self.is_official_postgres()
            || CLOUDNATIVE.iter().any(|name| self.is_copy_of(name))
            || STOCK_POSTGRES.iter().any(|name| self.is_copy_of(name))
    }

    /// True if the path is this name, or ends with it after a slash.
    pub fn is_copy_of(&self, name: &str) -> bool {
        self.path.strip_suffix(name).is_some_and(|before| before.is_empty() || before.ends_with('/'))
    }

    /// The version of etcd, if name and tag show it, as in `etcd:v3.5.17` and `etcd:3.5.9-0`. A major version below 3 is
    /// that of another program, such as `etcd-wrapper:v0.4.1`.
    pub fn etcd_version(&self) -> Option<[u32; 3]> {
        let tag = self.tag_of("etcd")?;
        let version = tag.strip_prefix('v').unwrap_or(tag).split('-').next()?;
        let numbers: Option<Vec<u32>> = version.split('.').map(|number| number.parse().ok()).collect();
        numbers?.try_into().ok().filter(|[major, ..]: &[u32; 3]| *major >= 3)
    }

    /// The tag, if there is one.
    pub fn tag(&self) -> Option<&'a str> {
        self.tag
    }

    /// The tag, if the last part of the path contains the name of this program.
    pub fn tag_of(&self, program: &str) -> Option<&'a str> {
        let name = self.path.rsplit('/').next()?;
        self.tag.filter(|_| name.contains(program))
    }
}

/// The parts of a text before and after the first occurrence of an ASCII character.
fn cut(text: &str, separator: u8) -> (&str, Option<&str>) {
    match text.bytes().position(|c| c == separator) {
        Some(at) => (&text[..at], Some(&text[at + 1..])),
        None => (text, None),
    }
}

/// True for 64 hexadecimal digits, which container runtimes interpret as an image id.
fn is_identifier(reference: &Reference<'_>) -> bool {
    let Reference { name, tag: None, digest: None, .. } = reference else { return false };
    name.len() == 64 && name.bytes().all(is_hex)
}

fn is_hex(c: u8) -> bool {
    c.is_ascii_digit() || (b'a'..=b'f').contains(&c)
}

fn is_host_and_port(domain: &str) -> bool {
    let is_port = |port: &str| !port.is_empty() && port.bytes().all(|c| c.is_ascii_digit());
    if let Some((address, rest)) = domain.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        let is_address = !address.is_empty() && address.bytes().all(|c| c.is_ascii_hexdigit() || c == b':');
        return is_address && (rest.is_empty() || rest.strip_prefix(':').is_some_and(is_port));
    }
    let (host, port) = cut(domain, b':');
    let is_label = |label: &[u8]| {
        [label.first(), label.last()].iter().all(|end| end.is_some_and(u8::is_ascii_alphanumeric))
            && label.iter().all(|c| c.is_ascii_alphanumeric() || *c == b'-')
    };
    host.as_bytes().split(|c| *c == b'.').all(is_label) && port.is_none_or(is_port)
}

/// True for lowercase letters and digits with single separators between them (`.`, `_`, `__` or any number of `-`).
fn is_component(component: &[u8]) -> bool {
    let mut rest = component;
    loop {
        let word = rest.iter().take_while(|c| c.is_ascii_lowercase() || c.is_ascii_digit()).count();
        let separator = match &rest[word..] {
            [] => return word > 0,
            [b'_', b'_', ..] => 2,
            [b'.' | b'_', ..] => 1,
            dashes => dashes.iter().take_while(|c| **c == b'-').count(),
        };
        if word == 0 || separator == 0 {
            return false;
        }
        rest = &rest[word + separator..];
    }
}

fn is_tag(tag: &str) -> bool {
    let word = |c: u8| c.is_ascii_alphanumeric() || c == b'_';
    tag.len() <= 128
        && tag.bytes().next().is_some_and(word)
        && tag.bytes().all(|c| word(c) || matches!(c, b'.' | b'-'))
}

fn is_digest(digest: &str) -> bool {
    let length = |algorithm| DIGESTS.iter().find(|(name, _)| *name == algorithm).map(|(_, length)| *length);
    digest
        .split_once(':')
        .is_some_and(|(algorithm, hex)| length(algorithm) == Some(hex.len()) && hex.bytes().all(is_hex))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn image_references_are_parsed() {
        let sha = format!("postgres@sha256:{}", "0".repeat(64));
        for legal in [
            "postgres",
            "a/b__c/d---e:v1.2-3",
            "localhost/a",
            "ghcr.io:443/a/b:T",
            "[fd00::1]:5000/a:1",
            "MyRegistry/x",
            "MyRegistry:5000/a/b:T",
            "registry:99999/a",
            "a:5000",
            &"a".repeat(63),
            &"a".repeat(247),
            &format!("a/{}", "a".repeat(253)),
            &format!("{}:t", "a".repeat(64)),
            &format!("x/{}", "a".repeat(64)),
            &format!("h.example.com/{}", "a".repeat(255)),
            &format!("a@sha384:{}", "0".repeat(96)),
            &format!("a:t@sha512:{}", "f".repeat(128)),
            sha.as_str(),
        ] {
            assert!(Reference::parse(legal).is_some(), "{legal}");
        }
        for illegal in [
            "",
            "Postgres",
            "a//b",
            "a:",
            "a:b:c",
            "a b",
            "a@sha256:xyz",
            "https://a/b",
            "a/-b",
            "a..b",
            "a._b",
            "a___b",
            "/a",
            "a/",
            "a@b/c",
            "a:b/c@d",
            "[fd00::1]5000/a",
            "[]:5000/a",
            "a:5000:t",
            "registry:/a",
            "MyImage",
            "a/MyImage",
            &"a".repeat(64),
            &"a".repeat(248),
            &format!("docker.io/{}", "a".repeat(248)),
            &format!("a/{}", "a".repeat(254)),
            &format!("a@sha256:{}", "0".repeat(32)),
            &format!("a@sha256:{}", "0".repeat(63)),
            &format!("a@sha256:{}", "A".repeat(64)),
            &format!("a@SHA256:{}", "0".repeat(64)),
            &format!("a@md5:{}", "0".repeat(32)),
            &format!("a@sha512:{}", "0".repeat(64)),
            &format!("a@sha256:{}:t", "0".repeat(64)),
        ] {
            assert!(Reference::parse(illegal).is_none(), "{illegal}");
        }
    }

    #[test]
    fn etcd_versions_are_read_from_tags() {
        for (image, version) in [
            ("k8s.gcr.io/etcd:3.5.9-0", Some([3, 5, 9])),
            ("quay.io/coreos/etcd:v3.5.10", Some([3, 5, 10])),
            ("gcr.io/etcd-development/etcd:v3.6.0", Some([3, 6, 0])),
            ("etcd:3.5", None),
            ("etcd:old", None),
            ("etcd", None),
            ("example.com/topology:3.5.9", None),
            ("example.com/etcd-wrapper:v0.4.1", None),
        ] {
            let found = Reference::parse(image).and_then(|reference| reference.etcd_version());
            assert_eq!(found, version, "{image}");
        }
    }
}
