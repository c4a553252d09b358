//! Checks each claim of an assessment against the raw trace.

use faultlab_lab::assessment::{
    Assessment, ErrorKind, FailureKind, Grade, Outage, State, Symptom, properties,
};
use faultlab_protocols::oracles::Bounds;
use faultlab_sim::{
    Address, CallId, ClientReport, EventKind, Instant, Op, Outcome, ProcessState, Span,
};

use super::Contradictions;
use super::witness::{Fate, Witness};

pub(crate) fn check(run: &Assessment<'_>, seen: &Witness, found: &mut Contradictions) {
    counts(run, seen, found);
    failures(run, seen, found);
    state(run, seen, found);
    nodes(run, seen, found);
    notices(run, seen, found);
    grade(run, seen, found);
}

fn counts(run: &Assessment<'_>, seen: &Witness, found: &mut Contradictions) {
    let (requests, since) = (&run.current.requests, seen.since());
    let counts = requests.counts;
    let said = [counts.served() - counts.slow, counts.slow, counts.failed()].map(|it| it as usize);
    let real = [Fate::Good, Fate::Slow, Fate::Failed].map(|fate| seen.count(since, fate));
    found.unless(said == real, "the request counts are right");
    found.unless(requests.overdue == seen.overdue(), "the overdue requests are counted");
    let attempts = seen.attempt_timeouts.iter().filter(|at| **at >= since).count();
    found.unless(requests.attempt_timeouts == attempts, "the attempts are counted");
    let bad_reads = (counts.stale_reads + counts.wrong_reads) as usize;
    found.unless(bad_reads >= seen.bad_reads(since), "every incorrect read is counted");
}

fn failures(run: &Assessment<'_>, seen: &Witness, found: &mut Contradictions) {
    let (failures, since) = (&run.current.failures, seen.since());
    let has = |is: fn(&FailureKind<'_>) -> bool| failures.iter().any(|it| is(&it.kind));
    let (has_failed, is_slow) =
        (seen.count(since, Fate::Failed) > 0, seen.count(since, Fate::Slow) + seen.overdue() > 0);
    found.unless(
        has(|it| matches!(it, FailureKind::Failed)) == has_failed,
        "a failed request is a failure",
    );
    found.unless(
        has(|it| matches!(it, FailureKind::Slow)) == is_slow,
        "a slow request is a failure",
    );
    let has_violation = has(|it| matches!(it, FailureKind::Violation(_)));
    found.unless(has_violation || seen.bad_reads(since) == 0, "an incorrect read is a failure");
    found.unless(failures.is_empty() || run.error().is_some(), "a failure has an error");

    let last = |is: &dyn Fn(Op, Fate) -> bool| {
        seen.finished(since).filter(|it| is(it.0.op, it.2)).map(|it| (it.1.record, it.1.at)).max()
    };
    let is_write = |op| matches!(op, Op::Write { .. });
    let last_bad = last(&|_, fate| fate != Fate::Good);
    let is_served_again = last(&|_, fate| fate == Fate::Good) > last_bad
        && last(&|op, fate| is_write(op) && fate != Fate::Failed)
            >= last(&|op, fate| is_write(op) && fate == Fate::Failed);
    let is_calm = is_served_again && seen.overdue() == 0;
    let is_long_ago = last_bad.is_some_and(|(_, at)| seen.now.since(at) > Span::secs(2));
    let second_ago = Instant(seen.now.0.saturating_sub(1_000_000));
    for failure in failures {
        match failure.kind {
            FailureKind::Failed | FailureKind::Slow if failure.is_over => {
                found.unless(is_calm, "a failure is over only once requests succeed again");
            }
            FailureKind::Failed | FailureKind::Slow => {
                found.unless(!(is_calm && is_long_ago), "a finished failure reads as finished");
            }
            FailureKind::Violation(finding)
                if failure.is_over && properties::is_bad_read(finding) =>
            {
                found.unless(seen.bad_reads(second_ago) == 0, "incorrect reads have stopped");
            }
            _ => {}
        }
    }
}

fn state(run: &Assessment<'_>, seen: &Witness, found: &mut Contradictions) {
    let since = seen.since();
    let harmed = seen.count(since, Fate::Slow) + seen.count(since, Fate::Failed) + seen.overdue();
    let is_unharmed = harmed + seen.bad_reads(since) + lost_orders(seen) == 0;
    let active = seen.active_fault();
    let silence = |only_writes: bool| {
        let served = seen.finished(Instant::ZERO).filter(|it| it.2 != Fate::Failed);
        let served = served.filter(|it| !only_writes || matches!(it.0.op, Op::Write { .. }));
        seen.now.since(served.map(|it| it.1.at).max().unwrap_or_default())
    };
    let is_all_over = run.current.failures.iter().all(|failure| failure.is_over);
    // A Byzantine node's reports of its own role prove nothing.
    let leads = |node: Address| seen.leaders.contains(&node) || seen.byzantine.contains(&node);
    let holds = match run.state {
        State::Healthy => is_unharmed && active.is_none() && seen.stopped.is_empty(),
        State::Lagging(_) => is_unharmed && active.is_none(),
        State::Latent => is_unharmed && active.is_some_and(|fault| !fault.has_acted),
        State::Tolerated | State::Failover => is_unharmed && active.is_some_and(|it| it.has_acted),
        State::Armed => active.is_some_and(|fault| !fault.has_acted),
        State::Unnoticed | State::Detected => active.is_some() && !seen.stopped.is_empty(),
        State::Injected => is_unharmed && active.is_some(),
        State::Recovered
        | State::Spreading
        | State::Converged
        | State::Exposed
        | State::Backlogged => is_all_over && seen.overdue() + lost_orders(seen) == 0,
        State::Unavailable(Symptom::NothingServed(span)) => span == silence(false) && harmed > 0,
        State::Unavailable(Symptom::NoWriteServed(span)) => span == silence(true) && harmed > 0,
        State::Recovering(Symptom::Backlog) => active.is_none(),
        State::Unavailable(_) | State::Degraded(_) | State::Recovering(_) => {
            harmed > 0 && !is_all_over
        }
        State::Down => seen.stopped.len() == usize::from(seen.nodes),
        State::NoQuorum => !seen.stopped.is_empty(),
        State::Starting | State::NoLeader => seen.leaders.is_subset(&seen.byzantine),
        State::StaleLeader { old: one, new: other } | State::SplitBrain(one, other) => {
            leads(one) && leads(other)
        }
        State::Overloaded => {
            active.is_some_and(|fault| fault.targets.is_empty()) || has_recent_burst(run)
        }
        State::Unsafe(finding) | State::Ongoing(finding) => finding.at <= seen.now,
        State::Stalled(_) => !is_all_over,
        State::SloMissed => false,
    };
    found.unless(holds, "the trace supports the state");
    let is_unsafe = matches!(run.state, State::Unsafe(_));
    let is_about_one_order = seen.protocol == "generals";
    found.unless(
        is_unsafe || !seen.has_disagreement || is_about_one_order,
        "disagreement is unsafe",
    );
}

/// Returns whether clients have begun extra requests that have not reached their deadline.
fn has_recent_burst(run: &Assessment<'_>) -> bool {
    let deadline = Bounds::default().deadline;
    let mut lately =
        run.session.newest_records().take_while(|record| run.ago(record.at) <= deadline);
    lately.any(|record| {
        matches!(record.what, EventKind::Client(ClientReport::Called { call, .. }) if call.serial >= CallId::SERIES)
    })
}

/// Counts the orders that a loyal commander acknowledged long ago and that no other general obeyed.
fn lost_orders(seen: &Witness) -> usize {
    let acknowledged = seen.finished(seen.since()).filter(|(_, end, _)| {
        end.outcome == Some(Outcome::Written) && seen.now.since(end.at) > Span::millis(2_500)
    });
    let commander = Address::Node(1);
    let is_lost = |key| {
        seen.deciders.get(&key).is_none_or(|nodes| nodes.iter().all(|node| *node == commander))
    };
    // A general whose messages are corrupt is a traitor in the sense of the paper.
    let are_loyal = seen.byzantine.is_empty() && seen.corrupting.is_empty();
    let is_judged = seen.protocol == "generals" && are_loyal;
    acknowledged.filter(|(order, ..)| is_judged && is_lost(order.id.key())).count()
}

fn nodes(run: &Assessment<'_>, seen: &Witness, found: &mut Contradictions) {
    let running = usize::from(seen.nodes) - seen.stopped.len();
    found.unless(run.cluster.running == running, "the running nodes are counted");
    if let Some((running, needed)) = seen.quorum() {
        let said = run.cluster.voting.as_ref().map(|it| (it.running, it.needed));
        found.unless(said == Some((running, needed)), "the quorum is that of the paper");
        let is_said = matches!(run.state, State::NoQuorum | State::Down);
        let is_hidden = matches!(run.state, State::Unsafe(_));
        found.unless(is_hidden || is_said == (running < needed), "a lost quorum is reported");
    }
    let is_crashed = |node: &Address| seen.stopped.get(node) == Some(&ProcessState::Down);
    let has_quorum = seen.quorum().is_none_or(|(running, needed)| running >= needed);
    for error in run.current.errors.iter().filter(|error| !error.is_over) {
        let holds = match &error.kind {
            ErrorKind::Outage(Outage::ReducedRedundancy | Outage::FailedRounds) => {
                has_quorum && running > 0 && !seen.stopped.is_empty()
            }
            ErrorKind::Outage(Outage::Coordinator(node)) => is_crashed(node),
            ErrorKind::Outage(Outage::Required(nodes) | Outage::Nodes(nodes)) => {
                nodes.iter().all(is_crashed)
            }
            ErrorKind::Direct(..) => {
                seen.faults.values().any(|fault| fault.has_acted && fault.healed.is_none())
            }
            _ => true,
        };
        found.unless(holds, "the trace supports each error");
    }
}

fn notices(run: &Assessment<'_>, seen: &Witness, found: &mut Contradictions) {
    for fault in &run.faults {
        let real = &seen.faults[&fault.fault.id];
        found.unless(fault.healed == real.healed, "a fault ends when it is healed");
        found.unless(fault.activated.is_some() == real.has_acted, "a latent fault has not acted");
        for notice in &fault.notices {
            found
                .unless(!real.targets.contains(&notice.by), "a faulty node does not notice itself");
            let is_about = notice.of.is_none_or(|of| real.targets.contains(&of));
            found.unless(is_about || real.targets.is_empty(), "a notice names the target");
            found.unless(notice.at >= real.injected, "a notice follows its fault");
        }
        found.unless(
            fault.noticed_by_node().is_some() || !real.is_blamed,
            "a suspicion is a notice",
        );
        found.unless(
            fault.noticed_by_monitor().is_some() || !real.has_alert,
            "an alert is a notice",
        );
    }
}

fn grade(run: &Assessment<'_>, seen: &Witness, found: &mut Contradictions) {
    let mut finished = seen.finished(Instant::ZERO);
    let at_best = match () {
        () if seen.bad_reads(Instant::ZERO) > 0
            || matches!(run.state, State::Unsafe(it) if properties::is_bad_read(it)) =>
        {
            Grade::Unsafe
        }
        () if seen.has_disagreement && seen.protocol != "generals" => Grade::Unsafe,
        () if finished.any(|(_, end, _)| end.outcome.is_none()) => Grade::Unavailable,
        () if run.failure().is_some() => Grade::Degraded,
        () if seen.finished(Instant::ZERO).any(|it| it.2 != Fate::Good) => Grade::Degraded,
        () => Grade::Ok,
    };
    found.unless(run.grade() <= at_best, "the grade is no better than the run");
}
