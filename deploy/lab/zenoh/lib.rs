//! The parts of the worker that do not depend on Zenoh.

pub mod load;
pub mod progress;
