//! Usage: `bindgen WASM DIRECTORY`. Writes `peer.js` and `peer_bg.wasm` for a web page.

use std::error::Error;

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [wasm, directory] = arguments.as_slice() else {
        return Err("usage: bindgen WASM DIRECTORY".into());
    };
    wasm_bindgen_cli_support::Bindgen::new()
        .input_path(wasm)
        .omit_default_module_path(false)
        .web(true)?
        .generate(directory)?;
    Ok(())
}
