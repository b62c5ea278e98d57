//! The file of `SharedProgress`: a flag that stops the publisher, and each subscriber's position.

use std::fs::File;
use std::io;
use std::sync::atomic::{AtomicU64, Ordering::Acquire};

use memmap2::MmapRaw;

const STRIDE: usize = 128;

pub struct Progress {
    memory: MmapRaw,
    subscribers: usize,
}

impl Progress {
    pub fn map(path: &str, subscribers: usize) -> io::Result<Self> {
        let memory = MmapRaw::map_raw(&File::options().read(true).write(true).open(path)?)?;
        Ok(Self {
            memory,
            subscribers,
        })
    }

    pub fn is_stopped(&self) -> bool {
        self.slot(0).load(Acquire) != 0
    }

    pub fn position(&self, subscriber: usize) -> &AtomicU64 {
        self.slot(subscriber + 1)
    }

    pub fn slowest(&self) -> u64 {
        let positions = (0..self.subscribers).map(|index| self.position(index).load(Acquire));
        positions.min().unwrap_or(0)
    }

    fn slot(&self, index: usize) -> &AtomicU64 {
        assert!((index + 1) * STRIDE <= self.memory.len());
        // SAFETY: the slot is aligned and inside the mapping, and all processes use it atomically.
        unsafe { AtomicU64::from_ptr(self.memory.as_mut_ptr().add(index * STRIDE).cast()) }
    }
}
