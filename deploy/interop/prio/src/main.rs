//! Runs the steps of libprio-rs's Prio3Histogram for two aggregators.
//!
//! Usage: `prio-peer BUCKETS CHUNK_LENGTH CONTEXT VERIFY_KEY`. Each line of stdin is a request, and
//! gets one line on stdout: `ok` and the results, or `error` and the reason. Bytes are hexadecimal.
//!
//! | request | results |
//! |---|---|
//! | `shard NONCE BUCKET` | the public share and both input shares |
//! | `init AGGREGATOR NONCE PUBLIC_SHARE INPUT_SHARE` | the verifier share |
//! | `combine NONCE LEADER_VERIFIER_SHARE HELPER_VERIFIER_SHARE` | the verifier message |
//! | `finish NONCE VERIFIER_MESSAGE` | none; adds the report to the aggregate share |
//! | `aggregate` | the aggregate share |
//! | `unshard LEADER_AGGREGATE_SHARE HELPER_AGGREGATE_SHARE` | the count of each bucket |

use std::collections::HashMap;
use std::error::Error;
use std::io;

use prio::codec::{Encode, ParameterizedDecode};
use prio::field::Field128;
use prio::vdaf::prio3::{Prio3Histogram, Prio3VerifyState};
use prio::vdaf::{Aggregatable, AggregateShare, Aggregator, Client, Collector, VerifyTransition};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

struct Party {
    vdaf: Prio3Histogram,
    context: Vec<u8>,
    verify_key: [u8; 32],
    /// The reports between `init` and `finish`, by nonce.
    pending: HashMap<String, Prio3VerifyState<Field128, 32>>,
    aggregate: AggregateShare<Field128>,
}

impl Party {
    fn respond(&mut self, request: &[&str]) -> Result<Vec<String>> {
        let (vdaf, context) = (&self.vdaf, &self.context);
        match *request {
            ["shard", nonce, bucket] => {
                let (public, inputs) = vdaf.shard(context, &bucket.parse()?, &array(nonce)?)?;
                Ok(vec![
                    encode(&public)?,
                    encode(&inputs[0])?,
                    encode(&inputs[1])?,
                ])
            }
            ["init", aggregator, nonce, public, input] => {
                let aggregator: usize = aggregator.parse()?;
                let (state, share) = vdaf.verify_init(
                    &self.verify_key,
                    context,
                    aggregator,
                    &(),
                    &array(nonce)?,
                    &decode(vdaf, public)?,
                    &decode(&(vdaf, aggregator), input)?,
                )?;
                self.pending.insert(nonce.to_owned(), state);
                Ok(vec![encode(&share)?])
            }
            ["combine", nonce, leader, helper] => {
                let state = self.pending.get(nonce).ok_or("unknown nonce")?;
                let shares = [decode(state, leader)?, decode(state, helper)?];
                Ok(vec![encode(&vdaf.verifier_shares_to_message(
                    context,
                    &(),
                    shares,
                )?)?])
            }
            ["finish", nonce, message] => {
                let state = self.pending.remove(nonce).ok_or("unknown nonce")?;
                let message = decode(&state, message)?;
                match vdaf.verify_next(context, state, message)? {
                    VerifyTransition::Finish(output) => self.aggregate.accumulate(&output)?,
                    VerifyTransition::Continue(..) => return Err("Prio3 has one round".into()),
                }
                Ok(vec![])
            }
            ["aggregate"] => Ok(vec![encode(&self.aggregate)?]),
            ["unshard", leader, helper] => {
                let shares = [decode(&(vdaf, &()), leader)?, decode(&(vdaf, &()), helper)?];
                // A histogram's result does not depend on the number of reports.
                Ok(vdaf
                    .unshard(&(), shares, 0)?
                    .iter()
                    .map(u128::to_string)
                    .collect())
            }
            _ => Err("unknown request".into()),
        }
    }
}

fn encode(value: &impl Encode) -> Result<String> {
    Ok(hex::encode(value.get_encoded()?))
}

fn decode<P, T: ParameterizedDecode<P>>(parameter: &P, digits: &str) -> Result<T> {
    Ok(T::get_decoded_with_param(parameter, &hex::decode(digits)?)?)
}

fn array<const N: usize>(digits: &str) -> Result<[u8; N]> {
    Ok(hex::decode(digits)?.as_slice().try_into()?)
}

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [buckets, chunk_length, context, verify_key] = arguments.as_slice() else {
        return Err("usage: prio-peer BUCKETS CHUNK_LENGTH CONTEXT VERIFY_KEY".into());
    };
    let vdaf = Prio3Histogram::new_histogram(2, buckets.parse()?, chunk_length.parse()?)?;
    let mut party = Party {
        aggregate: vdaf.aggregate_init(&()),
        vdaf,
        context: hex::decode(context)?,
        verify_key: array(verify_key)?,
        pending: HashMap::new(),
    };
    for line in io::stdin().lines() {
        match party.respond(&line?.split(' ').collect::<Vec<_>>()) {
            Ok(results) => println!("ok {}", results.join(" ")),
            Err(reason) => println!("error {reason}"),
        }
    }
    Ok(())
}
