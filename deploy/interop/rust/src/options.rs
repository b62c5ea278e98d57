use libp2p::kad::Mode;

use crate::Error;

pub const USAGE: &str = "\
usage: peer listen [--listen MULTIADDR]... [--seed ADDR]... [--topic T]...
                   [--policy sign|nosign] [--dht server|client]
                   [--lan on|off] [--rendezvous server|client] [--relay on|off] [--via ADDR] [--nat on|off]
                   [--gossip 1.0|1.1|1.3] [--key-seed N] [--security noise|tls]
       peer dial ADDR ping [--count N] | identify | echo [--bytes N]   [--key-seed N] [--security noise|tls]
       peer bench [--listen MULTIADDR]... [--security noise|tls]";

/// The whole command line, checked.
pub struct Options {
    pub command: Command,
    pub key_seed: Option<String>,
    pub tls: bool,
}

pub enum Command {
    Listen(Listen),
    Bench(Listen),
    Dial { address: String, probe: Probe },
}

#[derive(Default)]
pub struct Listen {
    pub addresses: Vec<String>,
    pub seeds: Vec<String>,
    pub topics: Vec<String>,
    pub unsigned: bool,
    pub dht: Option<Mode>,
    pub lan: bool,
    pub rendezvous: Option<Rendezvous>,
    pub relay: bool,
    pub nat: bool,
    pub version: Option<String>,
    pub via: Option<String>,
}

#[derive(Clone, Copy, PartialEq)]
pub enum Rendezvous {
    Server,
    Client,
}

#[derive(Clone, Copy)]
pub enum Probe {
    Ping { count: usize },
    Identify,
    Echo { bytes: u64 },
}

impl Options {
    pub fn parse(mut args: impl Iterator<Item = String>) -> Result<Self, Error> {
        let command = match args.next().as_deref() {
            Some("listen") => Command::Listen(Listen::default()),
            Some("bench") => Command::Bench(Listen::default()),
            Some("dial") => Command::dial(args.next(), args.next())?,
            _ => return Err("name a command: listen, dial or bench".into()),
        };
        let mut options = Options {
            command,
            key_seed: None,
            tls: false,
        };
        while let Some(name) = args.next() {
            let value = args.next().ok_or(format!("{name} needs a value"))?;
            options.set(&name, value)?;
        }
        if let Command::Listen(listen) | Command::Bench(listen) = &mut options.command
            && listen.addresses.is_empty()
        {
            listen.addresses.push("/ip4/127.0.0.1/tcp/0".into());
        }
        Ok(options)
    }

    fn set(&mut self, name: &str, value: String) -> Result<(), Error> {
        match (&mut self.command, name) {
            (_, "--key-seed") => {
                natural(name, &value)?;
                self.key_seed = Some(value);
            }
            (_, "--security") => self.tls = choice(name, &value, ["tls", "noise"])?,
            (Command::Listen(listen) | Command::Bench(listen), "--listen") => {
                listen.addresses.push(value)
            }
            (Command::Listen(listen), "--seed") => listen.seeds.push(value),
            (Command::Listen(listen), "--topic") => listen.topics.push(value),
            (Command::Listen(listen), "--policy") => {
                listen.unsigned = choice(name, &value, ["nosign", "sign"])?;
            }
            (Command::Listen(listen), "--dht") => {
                let server = choice(name, &value, ["server", "client"])?;
                listen.dht = Some(if server { Mode::Server } else { Mode::Client });
            }
            (Command::Listen(listen), "--lan") => {
                listen.lan = choice(name, &value, ["on", "off"])?;
            }
            (Command::Listen(listen), "--relay") => {
                listen.relay = choice(name, &value, ["on", "off"])?;
            }
            (Command::Listen(listen), "--nat") => listen.nat = choice(name, &value, ["on", "off"])?,
            (Command::Listen(listen), "--gossip") => listen.version = Some(value),
            (Command::Listen(listen), "--via") => listen.via = Some(value),
            (Command::Listen(listen), "--rendezvous") => {
                let server = choice(name, &value, ["server", "client"])?;
                listen.rendezvous = Some(if server {
                    Rendezvous::Server
                } else {
                    Rendezvous::Client
                });
            }
            (
                Command::Dial {
                    probe: Probe::Ping { count },
                    ..
                },
                "--count",
            ) => {
                *count = usize::try_from(natural(name, &value)?)?;
            }
            (
                Command::Dial {
                    probe: Probe::Echo { bytes },
                    ..
                },
                "--bytes",
            ) => {
                *bytes = natural(name, &value)?;
            }
            _ => return Err(format!("this command does not take {name:?}").into()),
        }
        Ok(())
    }
}

impl Command {
    fn dial(address: Option<String>, probe: Option<String>) -> Result<Self, Error> {
        let probe = match probe.as_deref() {
            Some("ping") => Probe::Ping { count: 3 },
            Some("identify") => Probe::Identify,
            Some("echo") => Probe::Echo { bytes: 64 << 20 },
            _ => return Err("dial needs an address and one of ping, identify, echo".into()),
        };
        let address = address.unwrap_or_default();
        Ok(Command::Dial { address, probe })
    }
}

impl Probe {
    pub fn name(self) -> &'static str {
        match self {
            Probe::Ping { .. } => "ping",
            Probe::Identify => "identify",
            Probe::Echo { .. } => "echo",
        }
    }
}

/// Tells whether value is the first of the two words allowed.
fn choice(name: &str, value: &str, words: [&str; 2]) -> Result<bool, Error> {
    if words.contains(&value) {
        Ok(value == words[0])
    } else {
        Err(format!("{name} is {} or {}, not {value:?}", words[0], words[1]).into())
    }
}

fn natural(name: &str, value: &str) -> Result<u64, Error> {
    value
        .parse()
        .map_err(|_| format!("{name} is a whole number, not {value:?}").into())
}
