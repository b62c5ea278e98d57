//! rust-libp2p in a web page. It exports the functions that `../browser/src/main.js` calls.
#![cfg(target_arch = "wasm32")]

mod dial;
mod listen;
mod network;

use std::cell::OnceCell;

use futures::channel::mpsc::{UnboundedSender, unbounded};
use serde::Deserialize;
use serde_json::{Value, json};
use wasm_bindgen::prelude::*;

type Error = Box<dyn std::error::Error>;

thread_local! {
    /// The commands for the peer that `listen` has started.
    static COMMANDS: OnceCell<UnboundedSender<String>> = const { OnceCell::new() };
}

/// The command line, which `../browser/src/options.js` has parsed.
#[derive(Deserialize)]
struct Options {
    address: String,
    probe: String,
    count: usize,
    bytes: usize,
    seeds: Vec<String>,
    topics: Vec<String>,
}

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(js_name = printLine)]
    fn print_line(line: &str);
}

/// Prints one JSON line: the event's name, and the fields of a JSON object.
fn emit(event: &str, mut fields: Value) {
    fields["event"] = event.into();
    print_line(&format!("{fields}\n"));
}

fn texts<T: ToString>(items: impl IntoIterator<Item = T>) -> Vec<String> {
    items.into_iter().map(|item| item.to_string()).collect()
}

fn parse(options: &JsValue) -> Result<Options, JsValue> {
    std::panic::set_hook(Box::new(|panic| {
        emit("error", json!({ "error": panic.to_string() }));
    }));
    let text = String::from(js_sys::JSON::stringify(options)?);
    serde_json::from_str(&text).map_err(|error| error.to_string().into())
}

/// Runs one probe, prints its result, and returns whether it has succeeded.
#[wasm_bindgen]
pub async fn dial(options: JsValue) -> Result<bool, JsValue> {
    let options = parse(&options)?;
    let outcome = dial::run(&options).await;
    let ok = outcome.is_ok();
    let mut fields = outcome.unwrap_or_else(|error| json!({ "error": format!("{error:?}") }));
    fields["case"] = options.probe.into();
    fields["ok"] = ok.into();
    emit("result", fields);
    Ok(ok)
}

/// Starts a peer that dials its seeds and joins its topics.
#[wasm_bindgen]
pub fn listen(options: JsValue) -> Result<(), JsValue> {
    let (sender, commands) = unbounded();
    COMMANDS
        .with(|cell| cell.set(sender))
        .map_err(|_| "the peer is running")?;
    listen::start(&parse(&options)?, commands).map_err(|error| error.to_string().into())
}

/// Passes a line of the standard input to that peer.
#[wasm_bindgen]
pub fn start(command: String) -> Result<(), JsValue> {
    COMMANDS
        .with(|cell| cell.get()?.unbounded_send(command).ok())
        .ok_or_else(|| "the peer is not running".into())
}

/// Ends that peer.
#[wasm_bindgen]
pub fn stop() {
    COMMANDS.with(|cell| cell.get().map(UnboundedSender::close_channel));
}
