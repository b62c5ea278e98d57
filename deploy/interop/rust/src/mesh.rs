//! The peers of a measurement of gossipsub.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::StreamExt;
use libp2p::identity::Keypair;
use libp2p::swarm::SwarmEvent;
use libp2p::{Swarm, gossipsub, ping};
use serde_json::{Value, json};
use tokio::sync::{Semaphore, mpsc};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::network::{self, Behaviour, BehaviourEvent};
use crate::options::{Listen, Options};
use crate::{Error, gossip, listen};

const TOPIC: &str = "bench";
const PEERS: usize = 20;
const WINDOW: u32 = 32;
const PATIENCE: Duration = Duration::from_secs(10);

pub struct Mesh {
    publishers: Vec<mpsc::UnboundedSender<Vec<u8>>>,
    heard: Arc<Heard>,
}

struct Heard {
    epoch: Instant,
    latencies: Mutex<Vec<u64>>,
    /// A permit for as many deliveries as a message has.
    whole: Semaphore,
}

impl Mesh {
    /// Starts the peers and connects them as edges such as 0-7 say.
    pub async fn start(options: &Options, signed: bool, edges: &[&str]) -> Result<Self, Error> {
        let rules = Listen {
            topics: vec![TOPIC.into()],
            unsigned: !signed,
            ..Listen::default()
        };
        let (mut swarms, mut addresses) = (Vec::new(), Vec::new());
        for _ in 0..PEERS {
            let key = Keypair::generate_ed25519();
            let router = gossip::behaviour(&key, &rules)?;
            let mut swarm = network::swarm(options, &key, ping::Config::new(), Some(router))?;
            addresses.extend(listen::bind(&mut swarm, &["/ip4/127.0.0.1/tcp/0".into()]).await?);
            swarms.push(swarm);
        }
        for edge in edges {
            let (from, to) = edge.split_once('-').ok_or("an edge is FROM-TO")?;
            swarms[from.parse::<usize>()?].dial(addresses[to.parse::<usize>()?].clone())?;
        }
        let heard = Arc::new(Heard {
            epoch: Instant::now(),
            latencies: Mutex::default(),
            whole: Semaphore::new(0),
        });
        let mut publishers = Vec::new();
        for swarm in swarms {
            let (publisher, payloads) = mpsc::unbounded_channel();
            publishers.push(publisher);
            tokio::spawn(run(swarm, payloads, heard.clone()));
        }
        sleep(Duration::from_secs(7)).await;
        Ok(Mesh { publishers, heard })
    }

    /// The peers publish in turn: at a rate a second, or for 0 as fast as all take it.
    pub async fn spread(&self, bytes: usize, count: u32, rate: u32) -> Result<Value, Error> {
        let (start, mut awaited) = (Instant::now(), 0);
        for i in 0..count {
            if rate > 0 {
                sleep_until(start + Duration::from_secs(i.into()) / rate).await;
            } else if i >= WINDOW && self.await_one().await {
                awaited += 1;
            }
            let mut data = self.heard.nanos().to_be_bytes().to_vec();
            data.resize(bytes, 0);
            self.publishers[i as usize % PEERS].send(data)?;
        }
        while awaited < count && self.await_one().await {
            awaited += 1;
        }
        let each = std::mem::take(&mut *self.heard.latencies.lock().unwrap());
        Ok(json!({ "deliveries": each.len(), "eachNanos": if rate > 0 { each } else { vec![] } }))
    }

    async fn await_one(&self) -> bool {
        let permit = timeout(PATIENCE, self.heard.whole.acquire()).await;
        permit.is_ok_and(|permit| permit.map(|one| one.forget()).is_ok())
    }
}

impl Heard {
    fn nanos(&self) -> u64 {
        self.epoch.elapsed().as_nanos() as u64
    }

    fn note(&self, data: &[u8]) {
        let sent = u64::from_be_bytes(*data.first_chunk().unwrap());
        let mut latencies = self.latencies.lock().unwrap();
        latencies.push(self.nanos() - sent);
        if latencies.len() % (PEERS - 1) == 0 {
            self.whole.add_permits(1);
        }
    }
}

async fn run(
    mut swarm: Swarm<Behaviour>,
    mut payloads: mpsc::UnboundedReceiver<Vec<u8>>,
    heard: Arc<Heard>,
) {
    use gossipsub::Event::Message;
    loop {
        tokio::select! {
            event = swarm.select_next_some() => {
                if let SwarmEvent::Behaviour(BehaviourEvent::Gossipsub(Message { message, .. })) = event {
                    heard.note(&message.data);
                }
            }
            Some(data) = payloads.recv() => {
                let router = swarm.behaviour_mut().gossipsub.as_mut().unwrap();
                if let Err(error) = gossip::publish(router, TOPIC, data) {
                    eprintln!("{error}");
                }
            }
        }
    }
}
