//! Calls that also return the warnings of the API server, which `kube`'s typed calls drop.

use axum::http::header::WARNING;
use axum::http::{Request, StatusCode};
use kube::client::Body;
use kube::core::{Status, request};
use serde_json::Value;

use super::session::{Session, failed};

/// The answer of the API server.
#[derive(Clone, Debug)]
pub struct Answer {
    /// The object, or the reason of a refusal.
    pub result: Result<Value, Box<Status>>,
    /// Texts of the warnings.
    pub warnings: Vec<String>,
}

impl Answer {
    /// The object.
    ///
    /// # Errors
    /// If the call was refused.
    pub fn object(self) -> anyhow::Result<Value> {
        self.result.map_err(|status| failed(kube::Error::Api(status)))
    }
}

impl Session {
    /// Sends a request. A refusal is an answer too.
    pub async fn send(&self, request: Result<Request<Vec<u8>>, request::Error>) -> anyhow::Result<Answer> {
        let request = request.map_err(|error| failed(kube::Error::BuildRequest(error)))?;
        let response = self.client.send(request.map(Body::from)).await.map_err(failed)?;
        let (head, body) = response.into_parts();
        let warnings = head.headers.get_all(WARNING).iter();
        let warnings = warnings.filter_map(|warning| warning_text(warning.as_bytes())).collect();
        let body = body.collect_bytes().await.map_err(failed)?;
        let result = if head.status.is_success() {
            Ok(serde_json::from_slice(&body).map_err(|error| failed(kube::Error::SerdeError(error)))?)
        } else {
            Err(Box::new(refusal(head.status, &body)))
        };
        Ok(Answer { result, warnings })
    }
}

/// The reason of a refusal. A proxy may answer with plain text.
fn refusal(code: StatusCode, body: &[u8]) -> Status {
    let status = serde_json::from_slice(body);
    let status = status.unwrap_or_else(|_| Status::failure(String::from_utf8_lossy(body).trim(), ""));
    status.with_code(code.as_u16())
}

/// The text of a `Warning` header, which has the form `299 - "text"`.
fn warning_text(header: &[u8]) -> Option<String> {
    let quoted = str::from_utf8(header).ok()?.splitn(3, ' ').nth(2)?;
    // In both JSON and HTTP, a backslash escapes quotation marks and itself, and API servers escape nothing else.
    serde_json::Deserializer::from_str(quoted).into_iter().next()?.ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_of_a_warning_header_is_read() {
        for (header, text) in [
            ("299 - \"database \\\"a\\\" is removed\"", Some("database \"a\" is removed")),
            ("299 - \"1 → 2\" \"Mon, 30 Nov 2026 02:00:00 GMT\"", Some("1 → 2")),
            ("299 -", None),
            ("299 - text", None),
        ] {
            assert_eq!(warning_text(header.as_bytes()).as_deref(), text, "{header}");
        }
        assert_eq!(warning_text(b"299 - \"\xff\""), None);
    }

    #[test]
    fn an_error_response_has_a_message_in_any_format() {
        let status = br#"{"kind": "Status", "message": "no", "reason": "Forbidden", "code": 403}"#;
        for (body, message) in [(&status[..], "no"), (&b"bad gateway\n"[..], "bad gateway"), (&[], "")] {
            let refusal = refusal(StatusCode::FORBIDDEN, body);
            assert_eq!((refusal.message.as_str(), refusal.code), (message, 403));
        }
    }
}
