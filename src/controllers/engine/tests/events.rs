//! Tests of the merging of Events.

use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;

use super::server::Server;
use crate::events::{EventReason, Events};

#[tokio::test(start_paused = true)]
async fn each_note_is_published_until_there_are_too_many() {
    let server = Server::default();
    let (events, about) = (Events::new(server.client()), Pod::default());
    for note in ["1", "2", "1", "3", "4", "5", "6", "7", "2"] {
        events.warning(&about, EventReason::HandoverFailed, note.to_owned()).await;
    }
    tokio::time::sleep(Duration::from_mins(7)).await;
    events.warning(&about, EventReason::HandoverFailed, "8".to_owned()).await;
    let merged = "Similar Events are combined. The first was: 6";
    assert_eq!(server.notes("HandoverFailed"), ["1", "2", "1", "3", "4", "5", merged, merged, "2", "8"]);
}
