//! Bounded model checking of the protocols whose steps depend on neither clocks nor randomness. The
//! simulator's oracles check every reachable state, and must catch a broken variant of each
//! protocol.
//!
//! Each test states its bounds: the numbers of timeouts, crashes and lost messages, and the timing
//! model. Nothing is claimed beyond them. All-to-all communication has very many interleavings, so
//! larger models use a stricter timing model.
//!
//! To add a protocol, write a model in the file for its kind, one test in which it is safe, and one
//! in which it is not.

mod byzantine;
mod commit;
mod consensus;
mod hashed_value;
mod model;
mod node;
mod oracle_state;

use std::hash::Hash;
use std::time::Instant;

use faultlab_sim::{Op, Protocol};
use model::{ANSWERED, Exploration, ModelSpec, Move, REACHED, SAFE, World};
use stateright::{Checker, HasDiscoveries, Model, Path, UniformChooser};

/// Maximum number of state transitions to explore. A model that exceeds it needs smaller bounds.
const STEPS_MAX: usize = 5_000_000;

/// Explores all reachable states and asserts that they are safe. To rule out a vacuous model, also
/// asserts that a client gets a response in some state, that some node satisfies `must_reach`, and
/// that there are at least `states_min` states.
fn assert_safe<P: Protocol + Eq + Hash>(name: &str, model: ModelSpec<P>, states_min: usize) {
    let began = Instant::now();
    let explored = Exploration::of(model).checker().target_state_count(STEPS_MAX);
    let checker = explored.spawn_bfs().join();
    let (states, steps) = (checker.unique_state_count(), checker.state_count());
    println!("{name}: {states} states, {steps} steps, {:.1?}", began.elapsed());
    if let Some(path) = checker.discovery(SAFE) {
        let broken = checker.model().checked.violations(path.last_state()).join(", ");
        panic!("{name} breaks {broken}: {:#?}", path.into_actions());
    }
    assert!(steps < STEPS_MAX, "{name}: there is more than was looked at");
    assert!(checker.discovery(ANSWERED).is_some(), "{name}: nobody is ever answered");
    assert!(checker.discovery(REACHED).is_some(), "{name}: no node comes to what it should");
    assert!(states >= states_min, "{name}: {states} states are too few");
}

/// Strategy for finding an unsafe state.
#[derive(Clone, Copy)]
enum Search {
    /// Breadth-first search, which finds the shortest counterexample.
    BreadthFirst,
    /// Random walks with a fixed seed, which quickly find long counterexamples.
    RandomWalk,
}

/// Asserts that some reachable state violates `property`.
fn assert_violates<P: Protocol + Eq + Hash>(
    name: &str,
    model: ModelSpec<P>,
    search: Search,
    property: &'static str,
) {
    let began = Instant::now();
    let model = ModelSpec { properties: vec![property], checks_invariants: false, ..model };
    let explored = Exploration::of(model)
        .checker()
        .finish_when(HasDiscoveries::AnyFailures)
        .target_state_count(STEPS_MAX);
    let (states, path) = match search {
        Search::BreadthFirst => search_result(&explored.spawn_bfs().join()),
        Search::RandomWalk => search_result(&explored.spawn_simulation(1, UniformChooser).join()),
    };
    let path = path.unwrap_or_else(|| panic!("{name}: nothing is wrong in {states} states"));
    let moves = path.into_actions().len();
    println!(
        "{name}: breaks {property} in {moves} moves, {states} states, {:.1?}",
        began.elapsed()
    );
}

/// A path to an unsafe state: a sequence of model states and the actions between them.
type Counterexample<P> = Path<World<P>, Move<P>>;

/// Returns the number of states explored, and the path to an unsafe state if one was found.
fn search_result<P: Protocol + Eq + Hash>(
    checker: &impl Checker<Exploration<P>>,
) -> (usize, Option<Counterexample<P>>) {
    (checker.unique_state_count(), checker.discovery(SAFE))
}

/// Returns a write of `value` to key 1. Each write must use a distinct value.
const fn write(value: u64) -> Op {
    Op::Write { key: 1, value }
}
