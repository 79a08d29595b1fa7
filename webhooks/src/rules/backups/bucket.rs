//! Checks the S3 buckets of backups.

use std::net::Ipv4Addr;

use multigres_crds::address;
use multigres_crds::v1alpha1::S3Backup;

use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::report::{Reason, quote};
use crate::syntax::begins_and_ends;

/// Checks the settings of an S3 bucket.
pub(super) fn check_bucket(path: &Path<'_>, s3: &S3Backup, report: &mut Reporter<'_>) {
    for (field, value) in [("bucket", &s3.bucket), ("region", &s3.region)] {
        if value.is_empty() {
            let message = format!("is empty; set the {field} for backups");
            report.error(&path.field(field), Reason::Required, "", message);
        }
    }
    let is_of_aws = s3.endpoint.is_none();
    if !s3.bucket.is_empty() && !(if is_of_aws { is_bucket(&s3.bucket) } else { is_in_path(&s3.bucket) }) {
        let allowed = if is_of_aws {
            "at most 63 lowercase letters, digits, '-' and '.', and begin and end with a letter or digit"
        } else {
            "letters, digits, '-', '_' and '.'"
        };
        let message = format!("{} is not an S3 bucket; use {allowed}", quote(&s3.bucket));
        report.error(&path.field("bucket"), Reason::Invalid, &s3.bucket, message);
    }
    if s3.insecure_skip_verify == Some(true) && s3.ca_secret_ref.is_some() {
        let message = "accepts any certificate, so caSecretRef would have no effect; keep one of the two";
        report.error(&path.field("insecureSkipVerify"), Reason::Forbidden, true, message);
    }
    if let Some(problem) = s3.credentials_keys.as_ref().and_then(|_| keys_problem(s3)) {
        report.error(&path.field("credentialsKeys"), Reason::Forbidden, "", problem);
    }
    if !s3.region.is_empty() && !is_region(&s3.region, is_of_aws) {
        let letters = if is_of_aws { "lowercase letters" } else { "letters" };
        let message = format!(
            "{} is not a region; use {letters}, digits and '-', for example \"eu-central-1\"",
            quote(&s3.region)
        );
        report.error(&path.field("region"), Reason::Invalid, &s3.region, message);
    } else if let Some(region) = region_of_zone(&s3.region).filter(|_| is_of_aws) {
        let message =
            format!("{} is an availability zone; use its region {}", quote(&s3.region), quote(region));
        report.error(&path.field("region"), Reason::Invalid, &s3.region, message);
    }
    if let Some(endpoint) = &s3.endpoint {
        let problem = endpoint_problem(endpoint).map(str::to_owned);
        if let Some(problem) = problem.or_else(|| host_problem(endpoint, &s3.bucket)) {
            let message = format!("{} {problem}", quote(endpoint));
            report.error(&path.field("endpoint"), Reason::Invalid, endpoint, message);
        }
    } else if let Some(message) = needs_endpoint(s3) {
        report.error(&path.field("endpoint"), Reason::Required, "", message);
    }
    if let Some((prefix, problem)) =
        s3.key_prefix.as_ref().and_then(|prefix| Some((prefix, prefix_problem(prefix)?)))
    {
        let message = format!("{} {problem}", quote(prefix));
        report.error(&path.field("keyPrefix"), Reason::Invalid, prefix, message);
    }
}

/// Explains why own names of keys cannot open a bucket. None if they can.
fn keys_problem(s3: &S3Backup) -> Option<&'static str> {
    let [id, secret, token] = s3.key_names();
    if s3.credentials_secret_ref.is_none() {
        Some("names keys, but no Secret; set credentialsSecretRef")
    } else if id == secret || [id, secret].contains(&token) {
        Some("names one key twice; give each value its own key")
    } else {
        None
    }
}

/// True for a name that can be a part of a URL's path as it is. Each provider has its own further rules.
fn is_in_path(name: &str) -> bool {
    !matches!(name, "." | "..") && name.bytes().all(|c| c.is_ascii_alphanumeric() || b"-_.".contains(&c))
}

/// True for the name of a bucket of AWS, except that it may be too short.
fn is_bucket(name: &str) -> bool {
    let is_alphanumeric = |c: u8| c.is_ascii_lowercase() || c.is_ascii_digit();
    let is_label = |label: &str| begins_and_ends(label, is_alphanumeric);
    name.len() <= 63
        && name.bytes().all(|c| is_alphanumeric(c) || matches!(c, b'-' | b'.'))
        && name.split('.').all(is_label)
        && name.parse::<Ipv4Addr>().is_err()
}

/// True for a valid region. Only those of AWS are always lowercase.
fn is_region(name: &str, is_of_aws: bool) -> bool {
    let is_alphanumeric = |c: u8| c.is_ascii_alphanumeric() && !(is_of_aws && c.is_ascii_uppercase());
    name.len() <= 63
        && begins_and_ends(name, is_alphanumeric)
        && name.bytes().all(|c| is_alphanumeric(c) || c == b'-')
}

/// The region of an AWS availability zone, whose name is that of the region followed by a letter.
fn region_of_zone(name: &str) -> Option<&str> {
    let region = name.strip_suffix(|c: char| c.is_ascii_lowercase())?;
    (region.ends_with(|c: char| c.is_ascii_digit()) && names_a_place(region)).then_some(region)
}

/// True for a name in the form of AWS regions, such as `eu-central-1`.
fn names_a_place(region: &str) -> bool {
    let Some((place, number)) = region.rsplit_once('-') else { return false };
    place.contains('-')
        && !place.contains(|c: char| c.is_ascii_digit())
        && number.len() <= 2
        && number.parse::<u8>().is_ok()
}

/// Warns about a server that is probably not the one of the bucket.
pub(super) fn doubtful_server(path: &Path<'_>, s3: &S3Backup, report: &mut Reporter<'_>) {
    const DIRECTIONS: [&str; 5] = ["central", "east", "north", "south", "west"];
    let Some(url) = &s3.endpoint else {
        if names_a_place(&s3.region) && !DIRECTIONS.iter().any(|direction| s3.region.contains(direction)) {
            let message = format!("{} does not look like a region of AWS; set endpoint", quote(&s3.region));
            report.warn_once(&path.field("region"), message);
        }
        return;
    };
    if s3.credentials_secret_ref.is_none()
        && s3.server("").is_some_and(|it| !it.host.contains(".amazonaws.com"))
    {
        let message = "the pods have no credentials for a store outside of AWS; set credentialsSecretRef";
        report.warn_once(path, message.to_owned());
    }
    let host = url.split_once("://").map_or(url.as_str(), |(_, host)| host).to_ascii_lowercase();
    let rest = host.strip_prefix(&s3.bucket).and_then(|rest| rest.strip_prefix('.'));
    // A Service may have the name of its bucket.
    if let Some(rest) = rest.filter(|rest| rest.contains('.') && !rest.contains(".svc")) {
        let message = format!("the endpoint names the bucket too; {} may be meant", quote(rest));
        report.warn_once(&path.field("endpoint"), message);
    }
}

/// Explains why tools may interpret a prefix differently. None if they do not.
fn prefix_problem(prefix: &str) -> Option<&'static str> {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "/!-_.*'()=+@:,&$;".contains(c);
    if prefix.starts_with('/') || prefix.ends_with('/') {
        Some("begins or ends with '/'; remove it")
    } else if prefix.split('/').any(str::is_empty) {
        Some("has '//' in it; remove one '/'")
    } else if prefix.split('/').any(|part| matches!(part, "." | "..")) {
        Some("has '.' or '..' as a part; use a name instead")
    } else if !prefix.chars().all(is_safe) {
        Some("has characters that S3 advises against; use letters, digits, '-', '_', '.' and '/'")
    } else {
        None
    }
}

fn endpoint_problem(url: &str) -> Option<&'static str> {
    let host = match url.split_once("://") {
        Some(("https" | "http", host)) => host,
        Some(_) => return Some("is not an S3 URL; begin it with https://"),
        None => url,
    };
    let is_host = |host: &str| !host.contains(',') && address::parse(host).is_ok();
    if host.contains(['/', '?', '#']) {
        Some("has a path; use only scheme, host and port, and set keyPrefix for a path in the bucket")
    } else if is_host(host) || is_host(&format!("{host}:443")) {
        None
    } else {
        Some("has no valid host; use for example \"https://s3.example.com\"")
    }
}

/// Explains why the host of a valid endpoint cannot serve the bucket. None if it can, or if this is unknown.
fn host_problem(url: &str, bucket: &str) -> Option<String> {
    let host = url.split_once("://").map_or(url, |(_, host)| host);
    let endpoints = address::parse(host).or_else(|_| address::parse(&format!("{host}:443"))).ok()?;
    let endpoint = endpoints.first()?;
    if endpoint.is_local() {
        return Some("is the pod itself; use the address of the S3 service".to_owned());
    }
    // With an endpoint, pgBackRest puts the bucket into the path.
    let service = endpoint.host.strip_prefix(bucket)?.strip_prefix('.')?;
    let is_of_aws = service.starts_with("s3")
        && [".amazonaws.com", ".amazonaws.com.cn"].iter().any(|domain| service.ends_with(domain));
    is_of_aws.then(|| format!("names the bucket too; use \"https://{service}\""))
}

/// Explains why a bucket cannot be reached without an endpoint. pgBackRest then connects to
/// `<bucket>.s3.<region>.amazonaws.com`.
fn needs_endpoint(s3: &S3Backup) -> Option<String> {
    let S3Backup { bucket, region, .. } = s3;
    if !is_region(region, true) || region_of_zone(region).is_some() || !is_bucket(bucket) {
        None
    } else if !names_a_place(region) {
        Some(format!("{} is not a region of AWS; set the endpoint of your provider", quote(region)))
    } else if region.starts_with("cn-") {
        Some(format!("{} needs an endpoint; set \"https://s3.{region}.amazonaws.com.cn\"", quote(region)))
    } else if bucket.contains('.') {
        Some(format!(
            "{} has a dot, which the certificate of AWS does not cover; set endpoint: \"https://s3.{region}.amazonaws.com\"",
            quote(bucket)
        ))
    } else if (1..3).contains(&bucket.len()) {
        Some(format!(
            "{} is shorter than any bucket of AWS; correct it, or set the endpoint of another service",
            quote(bucket)
        ))
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::create;
    use crate::testing::edit;

    #[test]
    fn own_key_names_are_valid_and_distinct_and_have_a_secret() {
        let with = |field: &str, keys: Value| {
            let mut s3 = json!({"bucket": "backups", "region": "us-east-1"});
            s3[field] = json!({"name": "s"});
            s3["credentialsKeys"] = keys;
            vec![edit("/spec", "/backup", json!({"s3": s3}))]
        };
        let secret = "credentialsSecretRef";
        let forbidden: &[&str] = &["Forbidden spec.backup.s3.credentialsKeys"];
        create(
            "C21",
            &[
                (with(secret, json!({"accessKeyId": "id"})), &[]),
                (with("caSecretRef", json!({"accessKeyId": "id"})), forbidden),
                (with(secret, json!({"accessKeyId": "a", "secretAccessKey": "a"})), forbidden),
                (with(secret, json!({"sessionToken": "AWS_ACCESS_KEY_ID"})), forbidden),
            ],
        );
        let invalid = "Invalid spec.backup.s3.credentialsKeys.secretAccessKey";
        create("C23", &[(with(secret, json!({"secretAccessKey": "a/b"})), &[invalid])]);
    }

    #[test]
    fn a_bucket_has_a_reachable_endpoint() {
        let at = |bucket: &str, region: &str, endpoint: Value| {
            let mut s3 = json!({"bucket": bucket, "region": region});
            if !endpoint.is_null() {
                s3["endpoint"] = endpoint;
            }
            vec![edit("/spec", "/backup", json!({"s3": s3}))]
        };
        let invalid: &[&str] = &["Invalid spec.backup.s3.endpoint"];
        let required: &[&str] = &["Required spec.backup.s3.endpoint"];
        create(
            "C21",
            &[
                (at("backups", "eu-central-1", json!(null)), &[]),
                (at("abc", "eu-central-1", json!(null)), &[]),
                (at("ab", "eu-central-1", json!(null)), required),
                (at("ab", "eu-central-1", json!("https://s3.example.com")), &[]),
                (at("my.backups", "eu-central-1", json!(null)), required),
                (at("my.backups", "eu-central-1", json!("https://s3.eu-central-1.amazonaws.com")), &[]),
                (at("b", "cn-north-1", json!(null)), required),
                (at("b", "cn-north-1", json!("https://s3.cn-north-1.amazonaws.com.cn")), &[]),
                (at("b", "RegionOne", json!("https://s3.example.com")), &[]),
                (at("b", "RegionOne", json!(null)), &["Invalid spec.backup.s3.region"]),
                (at("backups", "eu-central-1a", json!(null)), &["Invalid spec.backup.s3.region"]),
                (at("backups", "eu-central-1a", json!("https://s3.example.com")), &[]),
                (at("b", "r", json!("https://localhost:9000")), invalid),
                (at("b", "r", json!("127.0.0.1")), invalid),
                (at("b", "r", json!("https://[::1]:9000")), invalid),
                (at("b", "r", json!("http://0.0.0.0:9000")), invalid),
                (at("b", "r", json!("https://10.0.0.1:9000")), &[]),
                (at("b", "r", json!("https://b.s3.eu-central-1.amazonaws.com")), invalid),
                (at("b", "r", json!("https://b.example.com")), &[]),
                (at("backups", "fr-par", json!(null)), required),
                (at("backups", "europe-west3", json!(null)), required),
                (at("backups", "us-west-004", json!(null)), required),
                (at("backups", "eusc-xy-northeast-12", json!(null)), &[]),
                (at("My_Backups", "auto", json!("s3.example.com")), &[]),
                (at("a/b", "auto", json!("s3.example.com")), &["Invalid spec.backup.s3.bucket"]),
            ],
        );
        let in_host =
            "the endpoint names the bucket too; \"fra1.example\" may be meant (spec.backup.s3.endpoint)";
        let keys = "the pods have no credentials for a store outside of AWS; set credentialsSecretRef (spec.backup.s3)";
        let region = "\"ch-gva-2\" does not look like a region of AWS; set endpoint (spec.backup.s3.region)";
        create(
            "W40",
            &[
                (at("backups", "eu-central-1", json!(null)), &[]),
                (at("backups", "ch-gva-2", json!(null)), &[region]),
                (at("backups", "fra1", json!("https://backups.fra1.example")), &[in_host, keys]),
                (at("minio", "r", json!("minio.infra.svc:9000")), &[keys]),
                (at("b.c", "eu-west-1", json!("s3.eu-west-1.amazonaws.com")), &[]),
            ],
        );
    }
}
