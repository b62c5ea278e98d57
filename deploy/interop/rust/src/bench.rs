//! The lines of a measurement, one after the other, until stdin ends.

use std::io::BufRead;
use std::pin::pin;
use std::thread;
use std::time::{Duration, Instant};

use futures::io::{AsyncReadExt, AsyncWriteExt};
use futures::stream::FuturesUnordered;
use futures::{StreamExt, TryFutureExt};
use libp2p::identity::Keypair;
use libp2p::swarm::SwarmEvent;
use libp2p::{Multiaddr, PeerId, Stream, Swarm, identify, kad, ping};
use serde_json::{Value, json};
use tokio::sync::{mpsc, oneshot};
use tokio::time::sleep;

use crate::mesh::Mesh;
use crate::network::{self, Behaviour, BehaviourEvent};
use crate::options::{Listen, Options};
use crate::output::emit;
use crate::{Error, dht, gossip, listen};

const REQUEST_BYTES: usize = 128;
const CHUNK: usize = 64 * 1024;
const MESH_PATIENCE: Duration = Duration::from_secs(3);

type Opening = oneshot::Receiver<Result<Stream, Error>>;

struct Bench<'a> {
    options: &'a Options,
    swarm: Swarm<Behaviour>,
    mesh: Option<Mesh>,
    dialers: Vec<Swarm<Behaviour>>,
    details: Value,
}

/// Listens, says where, and does what stdin says.
pub async fn run(options: &Options, listen: &Listen) -> Result<(), Error> {
    let key = network::keypair(options)?;
    let router = gossip::behaviour(&key, listen)?;
    let mut swarm = network::swarm(options, &key, ping::Config::new(), Some(router))?;
    let addresses = listen::bind(&mut swarm, &listen.addresses).await?;
    let address = format!("{}/p2p/{}", addresses[0], swarm.local_peer_id());
    emit("ready", json!({ "address": address }));
    let mut lines = lines();
    let mut bench = Bench {
        options,
        swarm,
        mesh: None,
        dialers: Vec::new(),
        details: json!({}),
    };
    loop {
        tokio::select! {
            event = bench.swarm.select_next_some() => bench.on_event(&event),
            line = lines.recv() => match line {
                Some(line) => match bench.perform(&line).await {
                    Ok(took) => {
                        let mut answer = std::mem::replace(&mut bench.details, json!({}));
                        answer["nanos"] = (took.as_nanos() as u64).into();
                        emit("took", answer);
                    }
                    Err(error) => emit("error", json!({ "message": error.to_string() })),
                },
                None => return Ok(()),
            },
        }
    }
}

fn lines() -> mpsc::Receiver<String> {
    let (sender, lines) = mpsc::channel(64);
    thread::spawn(move || {
        for line in std::io::stdin().lock().lines().map_while(Result::ok) {
            if sender.blocking_send(line).is_err() {
                return;
            }
        }
    });
    lines
}

impl Bench<'_> {
    fn on_event(&mut self, event: &SwarmEvent<BehaviourEvent>) {
        introduce(&mut self.swarm, event);
    }

    async fn perform(&mut self, line: &str) -> Result<Duration, Error> {
        let words: Vec<&str> = line.split_whitespace().collect();
        let count = words.last().and_then(|word| word.parse().ok()).unwrap_or(0);
        let address = words.get(1).copied().unwrap_or_default();
        let start = Instant::now();
        match words.first().copied().unwrap_or_default() {
            "perf" => {
                let peer = self.connect(address).await?;
                let opening = self.swarm.behaviour_mut().perf.open(peer);
                self.during(there_and_back(opening, count)).await?;
            }
            "dialers" => {
                self.dialers.clear();
                for _ in 0..count {
                    let key = Keypair::generate_ed25519();
                    let ping = ping::Config::new();
                    let dialer = network::swarm(self.options, &key, ping, None)?;
                    self.dialers.push(dialer);
                }
            }
            "handshakes" => return self.handshakes(address).await,
            "requests" => {
                let total = words.get(2).and_then(|word| word.parse().ok());
                let peer = self.connect(address).await?;
                self.requests(peer, total.unwrap_or(0), count as usize)
                    .await?;
            }
            "mesh" => {
                self.mesh = Some(Mesh::start(self.options, words[1] == "sign", &words[2..]).await?);
            }
            "spread" => {
                let mesh = self.mesh.as_ref().ok_or("there is no mesh yet")?;
                self.details = mesh
                    .spread(words[1].parse()?, words[2].parse()?, words[3].parse()?)
                    .await?;
            }
            "dht" => {
                let servers = words.get(1).and_then(|word| word.parse().ok()).unwrap_or(1);
                self.join_dht(servers, words.get(2).copied()).await?;
            }
            "lookups" => {
                let mut questions = 0;
                for _ in 0..count {
                    questions += self.look_up().await?;
                }
                self.details = json!({ "questions": questions });
            }
            "settle" => {}
            other => return Err(format!("a {other} is not known").into()),
        }
        Ok(start.elapsed())
    }

    /// Takes part in a DHT with so many servers, this one included, that begin with a seed.
    async fn join_dht(&mut self, count: u64, seed: Option<&str>) -> Result<(), Error> {
        let own = format!(
            "{}/p2p/{}",
            self.swarm.listeners().next().ok_or("not listening")?,
            self.swarm.local_peer_id()
        );
        serve_dht(&mut self.swarm);
        let seed = seed.unwrap_or(&own).to_owned();
        if seed != own {
            self.connect(&seed).await?;
        }
        for _ in 1..count {
            let key = Keypair::generate_ed25519();
            let mut server = network::swarm(self.options, &key, ping::Config::new(), None)?;
            serve_dht(&mut server);
            listen::bind(&mut server, &["/ip4/127.0.0.1/tcp/0".parse()?]).await?;
            server.dial(seed.parse::<Multiaddr>()?)?;
            tokio::spawn(async move {
                loop {
                    let event = server.select_next_some().await;
                    introduce(&mut server, &event);
                }
            });
        }
        self.during(async {
            sleep(MESH_PATIENCE * 3).await;
            Ok(())
        })
        .await?;
        self.details = json!({ "address": seed });
        Ok(())
    }

    /// Searches for the servers nearest to a random key; how many were asked.
    async fn look_up(&mut self) -> Result<u32, Error> {
        let key = PeerId::random().to_bytes();
        let kad = self.swarm.behaviour_mut().kad.as_mut();
        let query = kad.ok_or("there is no DHT yet")?.get_closest_peers(key);
        loop {
            let event = self.swarm.select_next_some().await;
            if let SwarmEvent::Behaviour(BehaviourEvent::Kad(kad::Event::OutboundQueryProgressed {
                id,
                stats,
                step,
                ..
            })) = &event
                && *id == query
                && step.last
            {
                return Ok(stats.num_requests());
            }
            self.on_event(&event);
        }
    }

    /// Runs the swarm until something is done.
    async fn during<T>(
        &mut self,
        work: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let mut work = pin!(work);
        loop {
            tokio::select! {
                done = &mut work => return done,
                event = self.swarm.select_next_some() => self.on_event(&event),
            }
        }
    }

    async fn connect(&mut self, address: &str) -> Result<PeerId, Error> {
        let (address, peer) = network::peer_address(address)?;
        if !self.swarm.is_connected(&peer) {
            self.swarm.dial(address)?;
            established(&mut self.swarm).await?;
        }
        Ok(peer)
    }

    /// Connects the dialers, one after the other, and has each ask once; how long it took to connect.
    async fn handshakes(&mut self, address: &str) -> Result<Duration, Error> {
        let (address, peer) = network::peer_address(address)?;
        let mut connecting = Duration::ZERO;
        let mut answered = Duration::ZERO;
        for dialer in &mut self.dialers {
            let start = Instant::now();
            dialer.dial(address.clone())?;
            established(dialer).await?;
            connecting += start.elapsed();
            let mut answer = pin!(ask(dialer.behaviour_mut().echo.open(peer)));
            loop {
                tokio::select! {
                    done = &mut answer => break done?,
                    _ = dialer.select_next_some() => {}
                }
            }
            answered += start.elapsed();
        }
        self.details = json!({ "answeredNanos": answered.as_nanos() as u64 });
        Ok(connecting)
    }

    /// Asks on one connection, each time on a new stream, with so many under way.
    async fn requests(&mut self, peer: PeerId, count: usize, most: usize) -> Result<(), Error> {
        let mut under_way = FuturesUnordered::new();
        let mut each = Vec::with_capacity(count);
        let mut begun = 0;
        while each.len() < count {
            while begun < count && under_way.len() < most {
                let start = Instant::now();
                let opening = self.swarm.behaviour_mut().echo.open(peer);
                under_way.push(ask(opening).map_ok(move |()| start.elapsed().as_nanos() as u64));
                begun += 1;
            }
            tokio::select! {
                Some(took) = under_way.next() => each.push(took?),
                event = self.swarm.select_next_some() => self.on_event(&event),
            }
        }
        self.details = json!({ "eachNanos": each });
        Ok(())
    }
}

fn serve_dht(swarm: &mut Swarm<Behaviour>) {
    let server = dht::behaviour(*swarm.local_peer_id(), kad::Mode::Server);
    swarm.behaviour_mut().kad = Some(server).into();
}

/// Puts who says where it is into the table of the DHT, if there is one.
fn introduce(swarm: &mut Swarm<Behaviour>, event: &SwarmEvent<BehaviourEvent>) {
    if let SwarmEvent::Behaviour(BehaviourEvent::Identify(identify::Event::Received {
        peer_id,
        info,
        ..
    })) = event
        && let Some(kad) = swarm.behaviour_mut().kad.as_mut()
    {
        for address in &info.listen_addrs {
            kad.add_address(peer_id, address.clone());
        }
    }
}

async fn established(swarm: &mut Swarm<Behaviour>) -> Result<(), Error> {
    loop {
        match swarm.select_next_some().await {
            SwarmEvent::ConnectionEstablished { .. } => return Ok(()),
            SwarmEvent::OutgoingConnectionError { error, .. } => return Err(error.into()),
            _ => {}
        }
    }
}

/// Sends so many bytes, and takes as many when the other side has them.
async fn there_and_back(opening: Opening, size: u64) -> Result<(), Error> {
    let mut stream = opening.await??;
    stream.write_all(&size.to_be_bytes()).await?;
    let mut chunk = vec![0; CHUNK];
    let mut left = size;
    while left > 0 {
        let part = left.min(CHUNK as u64);
        stream.write_all(&chunk[..part as usize]).await?;
        left -= part;
    }
    stream.close().await?;
    let mut received = 0;
    loop {
        match stream.read(&mut chunk).await? {
            0 if received == size => return Ok(()),
            0 => return Err(format!("{received} of {size} bytes came back").into()),
            n => received += n as u64,
        }
    }
}

async fn ask(opening: Opening) -> Result<(), Error> {
    let mut stream = opening.await??;
    stream.write_all(&[0; REQUEST_BYTES]).await?;
    stream.close().await?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).await?;
    if answer.len() == REQUEST_BYTES {
        Ok(())
    } else {
        Err(format!("an answer of {} bytes", answer.len()).into())
    }
}
