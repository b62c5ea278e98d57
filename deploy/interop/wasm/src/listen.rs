//! The command `listen`: a member of topics, which obeys `peers` and `burst`.

use std::time::Duration;

use futures::channel::mpsc::UnboundedReceiver;
use futures::{StreamExt, select};
use futures_timer::Delay;
use libp2p::gossipsub::{self, IdentTopic};
use libp2p::swarm::SwarmEvent;
use libp2p::{Multiaddr, Swarm, ping};
use serde_json::{Map, json};

use crate::network::{self, Behaviour, BehaviourEvent};
use crate::{Error, Options, emit, texts};

/// Starts the peer, which runs until its commands end.
pub fn start(options: &Options, mut commands: UnboundedReceiver<String>) -> Result<(), Error> {
    let mut swarm = network::swarm(ping::Config::new())?;
    for topic in &options.topics {
        swarm
            .behaviour_mut()
            .gossip
            .subscribe(&IdentTopic::new(topic))?;
    }
    for seed in &options.seeds {
        swarm.dial(seed.parse::<Multiaddr>()?)?;
    }
    let id = swarm.local_peer_id().to_string();
    emit("ready", json!({ "peerId": id, "addresses": [] }));
    wasm_bindgen_futures::spawn_local(async move {
        loop {
            select! {
                event = swarm.select_next_some() => report(event),
                command = commands.next() => {
                    let Some(command) = command else { return };
                    if let Err(error) = obey(&mut swarm, &command).await {
                        emit("error", json!({ "command": command, "error": error.to_string() }));
                    }
                }
            }
        }
    });
    Ok(())
}

fn report(event: SwarmEvent<BehaviourEvent>) {
    match event {
        SwarmEvent::Behaviour(BehaviourEvent::Gossip(gossipsub::Event::Message {
            message,
            ..
        })) => emit(
            "message",
            json!({
                "topic": message.topic.as_str(),
                "from": message.source.map(|author| author.to_string()),
                "bytes": message.data.len(),
                "data": String::from_utf8_lossy(&message.data).chars().take(256).collect::<String>(),
            }),
        ),
        SwarmEvent::ConnectionEstablished { peer_id, .. } => {
            emit("connected", json!({ "peerId": peer_id.to_string() }));
        }
        SwarmEvent::ConnectionClosed { peer_id, .. } => {
            emit("disconnected", json!({ "peerId": peer_id.to_string() }));
        }
        SwarmEvent::OutgoingConnectionError { error, .. } => {
            emit("error", json!({ "error": format!("{error:?}") }));
        }
        _ => {}
    }
}

async fn obey(swarm: &mut Swarm<Behaviour>, command: &str) -> Result<(), Error> {
    match command.split(' ').collect::<Vec<_>>()[..] {
        ["peers"] => {
            let gossip = &swarm.behaviour().gossip;
            let mesh: Map<_, _> = gossip
                .topics()
                .map(|topic| (topic.to_string(), texts(gossip.mesh_peers(topic)).into()))
                .collect();
            let connected = texts(swarm.connected_peers());
            emit("peers", json!({ "connected": connected, "mesh": mesh }));
        }
        ["burst", topic, count, prefix, rate] => {
            let (count, rate): (u32, u32) = (count.parse()?, rate.parse()?);
            let mut failed = 0;
            for number in 0..count {
                let gossip = &mut swarm.behaviour_mut().gossip;
                let result = gossip.publish(IdentTopic::new(topic), format!("{prefix}-{number}"));
                failed += u32::from(result.is_err());
                Delay::new(Duration::from_secs(1) / rate.max(1)).await;
            }
            emit(
                "burst",
                json!({ "topic": topic, "count": count, "failed": failed }),
            );
        }
        _ => return Err("use peers, or burst TOPIC COUNT PREFIX RATE".into()),
    }
    Ok(())
}
