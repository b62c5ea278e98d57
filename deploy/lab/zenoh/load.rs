//! The counterparts of `LoadGenerator` and `EventRecorder`. Each topic has one stream.

use std::sync::atomic::Ordering::{Acquire, Release};
use std::sync::{Arc, Mutex};
use std::thread::sleep;
use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};
use serde_json::{Value, json};

use crate::progress::Progress;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// Publishes a payload on one topic.
pub type Publisher = Box<dyn Fn(Vec<u8>) -> Result<()>>;

const SEQUENCE_BITS: u32 = 48;
const PROBE: u64 = 0;
const STALL_TIMEOUT: Duration = Duration::from_secs(30);

fn now_nanos() -> u64 {
    let time = clock_gettime(ClockId::Monotonic);
    time.tv_sec as u64 * 1_000_000_000 + time.tv_nsec as u64
}

/// Publishes on topics at random, at most one credit window ahead of the slowest subscriber.
pub struct Generator {
    publishers: Vec<Publisher>,
    sequences: Vec<u64>,
    progress: Arc<Progress>,
    content: Vec<u8>,
    bytes: usize,
    window: u64,
    published: u64,
    limit: u64,
}

impl Generator {
    pub fn new(
        publishers: Vec<Publisher>,
        progress: Arc<Progress>,
        content: Vec<u8>,
        bytes: usize,
        window: u64,
    ) -> Self {
        fastrand::seed(1);
        Self {
            sequences: vec![0; publishers.len()],
            publishers,
            progress,
            content,
            bytes,
            window,
            published: 0,
            limit: 0,
        }
    }

    pub fn probe(&self) -> Result<()> {
        let start = Instant::now();
        while self.progress.slowest() == 0 {
            if start.elapsed() > STALL_TIMEOUT {
                return Err("a subscriber has received no event".into());
            }
            (0..self.publishers.len()).try_for_each(|stream| self.send(stream, PROBE, false))?;
            sleep(Duration::from_millis(100));
        }
        Ok(())
    }

    pub fn flood(&mut self) -> Result<Value> {
        while !self.progress.is_stopped() {
            self.publish(false)?;
        }
        self.drain()
    }

    pub fn pace(&mut self, per_second: u32, count: u64) -> Result<Value> {
        let start = Instant::now();
        for index in 0..count {
            sleep((Duration::from_secs(index) / per_second).saturating_sub(start.elapsed()));
            self.publish(true)?;
        }
        self.drain()
    }

    fn publish(&mut self, timed: bool) -> Result<()> {
        self.published += 1;
        if self.published >= self.limit {
            let wanted = (self.published + 1).saturating_sub(self.window);
            self.limit = self.await_position(wanted)? + self.window;
        }
        let stream = fastrand::usize(..self.sequences.len());
        self.sequences[stream] += 1;
        self.send(stream, self.sequences[stream], timed)
    }

    fn send(&self, stream: usize, sequence: u64, timed: bool) -> Result<()> {
        let from = self.published as usize % (self.content.len() / self.bytes) * self.bytes;
        let mut payload = self.content[from..from + self.bytes].to_vec();
        payload[..8].copy_from_slice(&((stream as u64) << SEQUENCE_BITS | sequence).to_be_bytes());
        if timed {
            payload[8..16].copy_from_slice(&now_nanos().to_be_bytes());
        }
        self.publishers[stream](payload)
    }

    fn drain(&self) -> Result<Value> {
        self.await_position(self.published + 1)?;
        Ok(json!({"event": "published", "events": self.published}))
    }

    fn await_position(&self, wanted: u64) -> Result<u64> {
        let start = Instant::now();
        while self.progress.slowest() < wanted {
            if start.elapsed() > STALL_TIMEOUT {
                return Err("a subscriber has stalled or has missed events".into());
            }
            sleep(Duration::from_millis(1));
        }
        Ok(self.progress.slowest())
    }
}

/// Checks the sequences, records latencies and returns credit.
pub struct Recorder {
    progress: Arc<Progress>,
    index: usize,
    state: Mutex<Received>,
}

#[derive(Default)]
struct Received {
    /// The highest sequence number of each stream whose probe has arrived.
    highest: Vec<Option<u64>>,
    /// A ring of the latest latencies.
    latencies: Vec<u64>,
    in_order: usize,
    /// Counts duplicates too.
    reordered: u64,
}

impl Recorder {
    pub fn new(progress: Arc<Progress>, index: usize, streams: usize, timed: usize) -> Self {
        let state = Mutex::new(Received {
            highest: vec![None; streams],
            latencies: vec![0; timed],
            ..Received::default()
        });
        Self {
            progress,
            index,
            state,
        }
    }

    pub fn record(&self, payload: &[u8]) {
        let ([header, sent, ..], _) = payload.as_chunks() else {
            return; // counts as missed
        };
        let header = u64::from_be_bytes(*header);
        let (stream, sequence) = (
            (header >> SEQUENCE_BITS) as usize,
            header % (1 << SEQUENCE_BITS),
        );
        let position = self.progress.position(self.index);
        let mut state = self.state.lock().expect("a handler has panicked");
        let highest = *state.highest[stream].get_or_insert(PROBE);
        if sequence == PROBE {
            if position.load(Acquire) == 0 && state.highest.iter().all(Option::is_some) {
                position.store(1, Release);
            }
        } else if sequence <= highest {
            state.reordered += 1;
        } else {
            if let Some(slot) = state.in_order.checked_rem(state.latencies.len()) {
                state.latencies[slot] = now_nanos() - u64::from_be_bytes(*sent);
            }
            state.in_order += 1;
            state.highest[stream] = Some(sequence);
            position.fetch_add(sequence - highest, Release);
        }
    }

    pub fn report(&self, published: usize) -> Value {
        let state = self.state.lock().expect("a handler has panicked");
        json!({
            "event": "report",
            "missed": published - state.in_order,
            "duplicated": 0,
            "reordered": state.reordered,
            "eachNanos": state.latencies,
        })
    }
}
