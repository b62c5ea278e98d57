//! The probes of the command `dial`.

use std::time::Duration;

use futures::{AsyncReadExt, AsyncWriteExt, FutureExt, StreamExt, select, try_join};
use libp2p::swarm::SwarmEvent;
use libp2p::{Multiaddr, PeerId, StreamProtocol, Swarm, identify, ping};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::network::{self, Behaviour, BehaviourEvent};
use crate::{Error, Options, texts};

const ECHO: StreamProtocol = StreamProtocol::new("/echo/1.0.0");
const CHUNK: usize = 16 << 10;

/// Runs a probe, and returns the fields of its result.
pub async fn run(options: &Options) -> Result<Value, Error> {
    let mut pinging = ping::Config::new();
    if options.probe == "ping" {
        pinging = pinging.with_interval(Duration::from_millis(10));
    }
    let mut swarm = network::swarm(pinging)?;
    swarm.dial(options.address.parse::<Multiaddr>()?)?;
    let mut millis = Vec::new();
    loop {
        match (options.probe.as_str(), step(&mut swarm).await?) {
            ("ping", SwarmEvent::Behaviour(BehaviourEvent::Ping(event))) => {
                millis.push(event.result?.as_secs_f64() * 1000.0);
                if millis.len() == options.count {
                    return Ok(json!({ "rttMillis": millis }));
                }
            }
            ("identify", SwarmEvent::Behaviour(BehaviourEvent::Identify(event))) => match event {
                identify::Event::Received { info, .. } => return Ok(describe(&info)),
                identify::Event::Error { error, .. } => return Err(error.into()),
                _ => {}
            },
            ("echo", SwarmEvent::ConnectionEstablished { peer_id, .. }) => {
                let control = swarm.behaviour().streams.new_control();
                return select! {
                    result = echo(control, peer_id, options.bytes).fuse() => result,
                    error = drive(&mut swarm).fuse() => Err(error),
                };
            }
            _ => {}
        }
    }
}

fn describe(info: &identify::Info) -> Value {
    json!({
        "peerId": info.public_key.to_peer_id().to_string(),
        "agentVersion": info.agent_version,
        "protocolVersion": info.protocol_version,
        "protocols": texts(&info.protocols),
        "listenAddrs": texts(&info.listen_addrs),
        "observedAddr": info.observed_addr.to_string(),
        "signedRecord": info.signed_peer_record.is_some(),
    })
}

/// Sends bytes while it reads them back, and compares their hashes.
async fn echo(
    mut control: libp2p_stream::Control,
    peer: PeerId,
    size: usize,
) -> Result<Value, Error> {
    let start = js_sys::Date::now();
    let (mut reader, mut writer) = control.open_stream(peer, ECHO).await?.split();
    let send = async {
        let mut hash = Sha256::new();
        for offset in (0..size).step_by(CHUNK) {
            let chunk = Sha256::digest(offset.to_be_bytes()).repeat(CHUNK / 32);
            let part = &chunk[..CHUNK.min(size - offset)];
            hash.update(part);
            writer.write_all(part).await?;
        }
        writer.close().await.map(|()| hash.finalize())
    };
    let receive = async {
        let mut hash = Sha256::new();
        let mut chunk = vec![0; CHUNK];
        loop {
            match reader.read(&mut chunk).await? {
                0 => return Ok(hash.finalize()),
                count => hash.update(&chunk[..count]),
            }
        }
    };
    let (sent, received) = try_join!(send, receive)?;
    if sent != received {
        return Err(format!("sent SHA-256 {sent:x}, but read {received:x}").into());
    }
    let millis = js_sys::Date::now() - start;
    Ok(json!({ "bytes": size, "sha256": format!("{received:x}"), "millis": millis }))
}

/// Runs the swarm for as long as its connection lives.
async fn drive(swarm: &mut Swarm<Behaviour>) -> Error {
    loop {
        if let Err(error) = step(swarm).await {
            return error;
        }
    }
}

/// Returns the next event. A failure to connect, or the loss of the connection, is an error.
async fn step(swarm: &mut Swarm<Behaviour>) -> Result<SwarmEvent<BehaviourEvent>, Error> {
    match swarm.select_next_some().await {
        SwarmEvent::OutgoingConnectionError { error, .. } => Err(error.into()),
        SwarmEvent::ConnectionClosed { cause, .. } => {
            Err(format!("the connection was closed: {cause:?}").into())
        }
        event => Ok(event),
    }
}
