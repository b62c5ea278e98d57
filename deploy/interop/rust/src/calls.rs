use libp2p::StreamProtocol;
use libp2p::request_response::{self, Config, Message, ProtocolSupport};
use serde_json::json;

use crate::Error;
use crate::output::{emit, emit_error};

const PROTOCOL: StreamProtocol = StreamProtocol::new("/upper-case/1.0.0");

/// Requests and responses that are JSON strings.
pub type Behaviour = request_response::json::Behaviour<String, String>;

pub fn behaviour() -> Behaviour {
    Behaviour::new([(PROTOCOL, ProtocolSupport::Full)], Config::default())
}

/// Runs the command `request PEERID TEXT`.
pub fn request(behaviour: &mut Behaviour, arguments: &str) -> Result<(), Error> {
    let (peer, text) = arguments.split_once(' ').ok_or("write: PEERID TEXT")?;
    behaviour.send_request(&peer.parse()?, text.to_owned());
    Ok(())
}

/// Answers each request with its text in upper case, and prints each response.
pub fn on_event(behaviour: &mut Behaviour, event: request_response::Event<String, String>) {
    match event {
        request_response::Event::Message { message, .. } => match message {
            Message::Request {
                request, channel, ..
            } => {
                if behaviour
                    .send_response(channel, request.to_uppercase())
                    .is_err()
                {
                    emit_error("respond", "the caller is gone");
                }
            }
            Message::Response { response, .. } => emit("response", json!({ "text": response })),
        },
        request_response::Event::OutboundFailure { error, .. } => emit_error("request", error),
        _ => {}
    }
}
