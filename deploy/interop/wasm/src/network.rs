//! The transports and protocols of the peer.

use std::time::Duration;

use libp2p::core::muxing::StreamMuxerBox;
use libp2p::core::upgrade::Version;
use libp2p::swarm::NetworkBehaviour;
use libp2p::{
    Swarm, SwarmBuilder, Transport, gossipsub, identify, identity, noise, ping, webrtc_websys,
    websocket_websys, webtransport_websys, yamux,
};

use crate::Error;

/// The library's limit for one RPC is 64 KiB, which a burst exceeds.
const MAX_RPC: usize = 1 << 20;

#[derive(NetworkBehaviour)]
pub struct Behaviour {
    pub gossip: gossipsub::Behaviour,
    pub identify: identify::Behaviour,
    pub ping: ping::Behaviour,
    pub streams: libp2p_stream::Behaviour,
}

/// Creates a peer with a new key, which dials WebSocket, WebTransport and WebRTC Direct.
pub fn swarm(pinging: ping::Config) -> Result<Swarm<Behaviour>, Error> {
    let key = identity::Keypair::generate_ed25519();
    let websocket = websocket_websys::Transport::default()
        .upgrade(Version::V1)
        .authenticate(noise::Config::new(&key)?)
        .multiplex(yamux::Config::default());
    let gossiping = gossipsub::ConfigBuilder::default()
        .max_transmit_size(MAX_RPC)
        .build()?;
    let author = gossipsub::MessageAuthenticity::Signed(key.clone());
    let behaviour = Behaviour {
        gossip: gossipsub::Behaviour::new(author, gossiping)?,
        identify: identify::Behaviour::new(identify::Config::new(
            "ipfs/0.1.0".into(),
            key.public(),
        )),
        ping: ping::Behaviour::new(pinging),
        streams: libp2p_stream::Behaviour::new(),
    };
    Ok(SwarmBuilder::with_existing_identity(key)
        .with_wasm_bindgen()
        .with_other_transport(|_| websocket)?
        .with_other_transport(|key| {
            webtransport_websys::Transport::new(webtransport_websys::Config::new(key))
                .map(|(peer, connection), _| (peer, StreamMuxerBox::new(connection)))
        })?
        .with_other_transport(|key| webrtc_websys::Transport::new(webrtc_websys::Config::new(key)))?
        .with_behaviour(|_| behaviour)?
        .with_swarm_config(|config| config.with_idle_connection_timeout(Duration::from_secs(600)))
        .build())
}
