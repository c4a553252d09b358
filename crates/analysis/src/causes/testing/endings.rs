//! Checks the count or the end time that a line prints, by working it out from the whole trace.

use std::collections::BTreeSet;

use faultlab_sim::{
    Address, Direction, DiskFault, DropReason, EventId, EventKind, FaultPrimitive as P, Instant,
    Lie, NodeSelector, Op, ProcessState, Rate, Record,
};

use super::sentence::time_after;
use super::{Trace, Verdicts, findings};
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::Condition;
use crate::causes::conditions::ending::Ending;

fn has_quorum(trace: &Trace, needed: usize, at: EventId) -> bool {
    let has = |group: &NodeSelector, node: Address| group.members().contains(&node);
    let is_cut = |a: Address, b: Address| {
        trace.primitives(at).any(|it| match it {
            P::Link { from, to, impairment } => {
                impairment.loss == Rate::ALWAYS && has(from, a) && has(to, b)
            }
            P::Omit { node, direction, rate } => {
                *rate == Rate::ALWAYS
                    && has(node, if *direction == Direction::Send { a } else { b })
            }
            P::Lie { node, lie: Lie::Withhold { from } } => has(node, a) && has(from, b),
            _ => false,
        })
    };
    let hangs = |who| {
        trace
            .primitives(at)
            .any(|it| matches!(it, P::Write { node, fault: DiskFault::Hangs } if has(node, who)))
    };
    let lock = trace.scenario.characteristics(false).lock_service;
    let works =
        |it: &Address| trace.life(*it, at) == ProcessState::Up && !hangs(*it) && Some(*it) != lock;
    let peers = |a| {
        trace.nodes().filter(works).filter(|b| a == *b || !is_cut(a, *b) && !is_cut(*b, a)).count()
    };
    trace.nodes().filter(works).any(|node| peers(node) >= needed)
}

/// Returns whether a state's sentence is true just after the record `at`.
fn is_true(trace: &Trace, condition: &Condition, at: EventId) -> Option<bool> {
    Some(match condition.fact.kind {
        ConditionKind::QuorumLost { needed, .. } => !has_quorum(trace, needed, at),
        ConditionKind::QueueFull => trace.is_overloaded(condition.fact.node?, at),
        _ => findings::check_at(trace, condition.finding()?, at)?,
    })
}

/// Lists the times of everything that the words in a line's brackets count.
fn recount(trace: &Trace, condition: &Condition, words: &str) -> Vec<Instant> {
    let dropped = |it: &Record, is_sought: &dyn Fn(DropReason) -> bool| matches!(it.what, EventKind::Dropped { why, .. } if is_sought(why));
    if words.contains("such write") {
        let reads = trace.requests.values().filter(|it| matches!(it.op, Op::Read { .. }));
        let read: BTreeSet<_> = reads.filter_map(super::RawRequest::value).collect();
        let failed = trace.requests.values().filter(|it| it.is_unanswered());
        return failed
            .filter(|it| it.value().is_some_and(|it| it > 0 && read.contains(&it)))
            .map(|it| it.called.0)
            .collect();
    }
    let besides_probes = words.strip_prefix("monitoring aside, ");
    let is_left_out = |record: &Record| {
        let EventKind::Dropped { from, .. } = record.what else { return false };
        let is_monitor = |end: &Address| matches!(end, Address::Monitor(_));
        let is_probe = record.who == Some(from) || record.who.iter().chain([&from]).any(is_monitor);
        besides_probes.is_some() && is_probe
    };
    let words = besides_probes.unwrap_or(words);
    let example = trace.get(condition.first().event).decision().map(|(who, it)| (who, it.kind));
    let counts = |it: &&Record| match words.split_once(' ') {
        _ if is_left_out(it) => false,
        Some((fault, rest)) if rest.starts_with("drops") => {
            dropped(it, &|why| matches!(why, DropReason::Fault(by) if by.to_string() == fault))
        }
        Some((node, rest)) if rest.starts_with("misses") => {
            dropped(it, &|why| why == DropReason::Down)
                && it.who.is_some_and(|it| it.to_string() == node)
        }
        _ => example.is_some() && it.decision().map(|(who, it)| (who, it.kind)) == example,
    };
    trace.records.iter().filter(counts).map(|it| it.at).collect()
}

impl Verdicts {
    pub(super) fn check_ending(
        &mut self,
        trace: &Trace,
        condition: &Condition,
        text: &str,
        ending: Option<Ending>,
    ) {
        let millis = |at: Instant| Instant(at.0 / 1_000 * 1_000);
        let example = || format!("{}: {text}", condition.began());
        if let Some(Ending::Until(end)) = ending {
            let first_after = |at: Instant| trace.records.partition_point(|it| it.at <= at) as u32;
            let [before, after] = [Instant(end.0 - 1), end].map(|at| EventId(first_after(at) - 1));
            let printed = time_after(text, "(until ").or(time_after(text, "is back at "));
            let stops = [before, after].map(|at| is_true(trace, condition, at))
                == [Some(true), Some(false)];
            self.judge("it stops being true then", stops && printed == Some(millis(end)), example);
        }
        let Some((_, words)) = text.rsplit_once('(').filter(|it| it.1.contains("in the run"))
        else {
            return;
        };
        let times = recount(trace, condition, words);
        let count = words.split(' ').find_map(|word| word.replace(',', "").parse().ok());
        let is_last = time_after(words, "last at ")
            .is_none_or(|it| Some(it) == times.last().copied().map(millis));
        self.judge(
            "a count is that of the whole run",
            count == Some(times.len()) && is_last,
            example,
        );
    }
}
