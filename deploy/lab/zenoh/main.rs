//! The counterpart of `BusWorker` for Zenoh. It has the same arguments, commands and event format.
//! The workers are Zenoh peers, which connect to the publisher over TLS without a router.

use std::net::TcpListener;
use std::sync::Arc;

use serde_json::{Value, json};
use zenoh::qos::CongestionControl;
use zenoh::{Config, Result, Session, Wait};

use zenoh_worker::load::{Generator, Publisher, Recorder};
use zenoh_worker::progress::Progress;

fn main() {
    zenoh::init_log_from_env_or("error");
    if let Err(error) = serve() {
        let message = error.to_string();
        println!("{}", json!({"event": "error", "message": message}));
        std::process::exit(1);
    }
}

fn serve() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(2).collect();
    let [
        seed,
        directory,
        file,
        subscribers,
        bytes,
        content,
        topics,
        ..,
    ] = &arguments[..]
    else {
        return Err("too few arguments".into());
    };
    let (bytes, topics): (usize, usize) = (bytes.parse()?, topics.parse()?);
    let progress = Arc::new(Progress::map(file, subscribers.parse()?)?);
    let (session, address) = open(seed, directory)?;
    println!("{}", json!({"event": "ready", "address": address}));

    let names = || (0..topics).map(|index| format!("bench{index}"));
    let mut generator = None;
    let mut recorder = None;
    for line in std::io::stdin().lines() {
        let line = line?;
        let response: Value = match line.split(' ').collect::<Vec<_>>()[..] {
            ["subscribe", index, timed] => {
                let new = Recorder::new(progress.clone(), index.parse()?, topics, timed.parse()?);
                let shared = recorder.insert(Arc::new(new));
                for name in names() {
                    let handler = shared.clone();
                    session
                        .declare_subscriber(name)
                        .callback(move |sample| handler.record(&sample.payload().to_bytes()))
                        .background()
                        .wait()?;
                }
                json!({"event": "subscribed"})
            }
            ["probe", window] => {
                let publishers = names()
                    .map(|name| declare(&session, name))
                    .collect::<Result<_>>()?;
                let sample = std::fs::read(content)?;
                let new =
                    Generator::new(publishers, progress.clone(), sample, bytes, window.parse()?);
                generator.insert(new).probe()?;
                json!({"event": "probed"})
            }
            ["flood"] => generator.as_mut().ok_or("probe first")?.flood()?,
            ["pace", rate, count] => {
                let generator = generator.as_mut().ok_or("probe first")?;
                generator.pace(rate.parse()?, count.parse()?)?
            }
            ["report", events] => recorder
                .as_ref()
                .ok_or("subscribe first")?
                .report(events.parse()?),
            _ => return Err(format!("unknown worker command '{line}'").into()),
        };
        println!("{response}");
    }
    session.close().wait()
}

/// By default, Zenoh would drop an event if its link is congested.
fn declare(session: &Session, topic: String) -> Result<Publisher> {
    let publisher = session
        .declare_publisher(topic)
        .congestion_control(CongestionControl::Block)
        .wait()?;
    Ok(Box::new(move |payload| publisher.put(payload).wait()))
}

/// Listens if there is no seed. Scouting is off, so all traffic stays on the given connections.
fn open(seed: &str, directory: &str) -> Result<(Session, String)> {
    let (address, listen, connect) = if seed.is_empty() {
        let free = format!("tls/{}", TcpListener::bind("127.0.0.1:0")?.local_addr()?);
        (free.clone(), vec![free], vec![])
    } else {
        (seed.to_owned(), vec![], vec![seed])
    };
    let settings = json!({
        "mode": "peer",
        "listen": {"endpoints": listen},
        "connect": {"endpoints": connect},
        "scouting": {"multicast": {"enabled": false}, "gossip": {"enabled": false}},
        "transport": {"link": {"tls": {
            "root_ca_certificate": format!("{directory}/certificate.pem"),
            "listen_certificate": format!("{directory}/certificate.pem"),
            "listen_private_key": format!("{directory}/key.pem"),
        }}},
    });
    let session = zenoh::open(Config::from_json5(&settings.to_string())?).wait()?;
    Ok((session, address))
}
