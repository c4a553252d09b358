//! Reads one history of a key-value store per line, and prints whether `porcupine-rs` finds it
//! linearizable.
//!
//! Each operation is `START END read|write KEY VALUE;`. The value `none` means that the key is unset.

use std::collections::BTreeMap;
use std::error::Error;

use porcupine_rs::{Model, Operation, check_operations};

#[derive(Clone, Debug)]
struct Registers;

#[derive(Clone, Debug)]
struct Access {
    is_write: bool,
    key: u64,
    value: Option<u64>,
}

impl Model for Registers {
    type State = Option<u64>;
    type Op = Access;
    type Metadata = ();

    fn partition_operations(history: &[Operation<Self>]) -> Vec<Vec<Operation<Self>>> {
        let mut keys: BTreeMap<u64, Vec<Operation<Self>>> = BTreeMap::new();
        for operation in history {
            keys.entry(operation.op.key).or_default().push(operation.clone());
        }
        keys.into_values().collect()
    }

    fn init() -> Option<u64> {
        None
    }

    fn step(state: &Option<u64>, access: &Access) -> (bool, Option<u64>) {
        (access.is_write || access.value == *state, access.value)
    }
}

fn parse(text: &str) -> Result<Operation<Registers>, Box<dyn Error>> {
    let [start, end, kind, key, value] = text.split(' ').collect::<Vec<_>>()[..] else {
        return Err(format!("`{text}` does not have five fields").into());
    };
    let value = (value != "none").then(|| value.parse()).transpose()?;
    Ok(Operation {
        client_id: None,
        call_time: start.parse()?,
        return_time: end.parse()?,
        op: Access { is_write: kind == "write", key: key.parse()?, value },
        metadata: None,
    })
}

fn main() -> Result<(), Box<dyn Error>> {
    for line in std::io::stdin().lines() {
        let history = line?.split_terminator(';').map(parse).collect::<Result<Vec<_>, _>>()?;
        println!("{}", check_operations(&history));
    }
    Ok(())
}
