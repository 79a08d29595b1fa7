//! Conversion between versions of the API. There is only one version, so every conversion is refused.

use kube::core::conversion::{ConversionRequest, ConversionResponse, ConversionReview};
use kube::core::{Status, TypeMeta};
use serde::Deserialize;

/// The body is not a `ConversionReview`.
#[derive(Debug, PartialEq, Eq)]
pub struct NotAConversionReview;

/// A review without its objects, which would only take memory.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Outline {
    api_version: String,
    kind: String,
    request: Asked,
}

#[derive(Deserialize)]
struct Asked {
    uid: String,
    #[serde(rename = "desiredAPIVersion")]
    desired_api_version: String,
}

/// Refuses a conversion.
///
/// # Errors
/// If the body is not a `ConversionReview`.
pub fn refuse(body: &[u8]) -> Result<ConversionReview, NotAConversionReview> {
    let Outline { api_version, kind, request } =
        serde_json::from_slice(body).map_err(|_| NotAConversionReview)?;
    let Asked { uid, desired_api_version } = request;
    let request = ConversionRequest {
        types: Some(TypeMeta { api_version, kind }),
        uid,
        desired_api_version,
        objects: Vec::new(),
    };
    let message = format!(
        "conversion to {:?} is not supported: the multigres.com API has the single version v1alpha1",
        request.desired_api_version
    );
    let failure = Status::failure(&message, "BadRequest");
    Ok(ConversionResponse::for_request(request).failure(failure).into_review())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_rejected_conversion_names_the_requested_version() {
        let body = json!({
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "ConversionReview",
            "request": {"uid": "u", "desiredAPIVersion": "multigres.com/v2", "objects": [{"kind": "MultiCell"}]},
        });
        let answer = serde_json::to_value(refuse(body.to_string().as_bytes()).unwrap()).unwrap();
        assert_eq!(answer["kind"], "ConversionReview");
        assert_eq!(answer["response"]["uid"], "u");
        assert_eq!(answer["response"]["convertedObjects"], json!([]));
        assert_eq!(answer["response"]["result"]["status"], "Failure");
        assert!(answer["response"]["result"]["message"].as_str().unwrap().contains("multigres.com/v2"));
        assert_eq!(refuse(b"{}"), Err(NotAConversionReview));
    }
}
