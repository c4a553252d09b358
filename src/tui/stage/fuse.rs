//! The chain as a fuse: thick and coloured as far as trouble has come, thin beyond.
//!
//! Its three columns always say something. What was seen stays with its time, and is over once it
//! is past.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::causes::{Chain, Confirmed};
use crate::faults::FaultSpec;
use crate::lab::words::names;
use crate::lab::{Stage, words};
use crate::oracles::Finding;
use crate::sim::{Address, Content, Instant, Span};

use super::super::frame::wrapped;
use super::super::moment::{Eyes, Hit, Pane, Selection};
use super::super::theme::Ink;
use super::super::words::{awaits_leader, plain, planned, span, waits};
use super::account::{Account, Calls};
use super::pen::Pen;
use super::stories::Stories;
use super::verdict::{lies, silences};

/// How many cells a bar has that shows how long a client has waited.
const BAR: u64 = 8;

/// What is younger than this has just begun.
const MOMENT: Span = Span::millis(1);

/// One column of the chain.
#[derive(Debug)]
struct Link {
    /// Whether trouble has come so far, and still stands.
    lit: bool,
    /// What is so: what happened, and when.
    lines: [(Ink, String); 2],
    /// What a hit on it selects.
    target: Selection,
}

impl Link {
    fn quiet(first: impl Into<String>, second: impl Into<String>) -> Link {
        let lines = [(Ink::Muted, first.into()), (Ink::Muted, second.into())];
        Link { lit: false, lines, target: Selection::Nothing }
    }
}

/// Draws the chain: a row with its names, and below each what is so.
pub(super) fn draw(
    account: &Account<'_>,
    eyes: &Eyes<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let links = [fault(account), error(account), failure(account)];
    let mut pen = Pen { buf, theme: eyes.theme, area };
    let wide = area.width / 3;
    let names = [("FAULT", Ink::Active), ("ERROR", Ink::Error), ("FAILURE", Ink::Failure)];
    for ((link, (name, ink)), column) in links.iter().zip(names).zip(0..) {
        let x = area.x + column * wide;
        let place = Rect { x, width: wide - 2, ..area };
        let from = pen.put(x, area.y, name, ink) + 1;
        let length = usize::from(place.right().saturating_sub(from + 1));
        let (line, ink) = if link.lit { ("━", ink) } else { ("─", Ink::Border) };
        let end = pen.put(from, area.y, &line.repeat(length), ink);
        pen.put(end, area.y, if column < 2 { "►" } else { line }, ink);
        // What doesn't fit a row takes the next one, which says less.
        let [(ink, first), (quiet, second)] = &link.lines;
        let rows = usize::from(area.height - 1);
        let first = shortened(&eyes.theme.tell(first), usize::from(place.width), rows)
            .into_iter()
            .map(|line| (*ink, line));
        let lines = first.chain([(*quiet, second.clone())]);
        for (row, line) in (1..area.height).zip(lines) {
            let at = Rect { y: area.y + row, height: 1, ..place };
            pen.line(at, &[line]);
        }
        hits.push(Hit { area: place, pane: Pane::Chain, target: link.target });
    }
}

/// Breaks a text into rows. Where it has too many, it ends at a comma before.
fn shortened(text: &str, width: usize, rows: usize) -> Vec<String> {
    let lines = wrapped(text, width);
    match text.rsplit_once(", ") {
        Some((begin, _)) if lines.len() > rows => shortened(begin, width, rows),
        _ => lines,
    }
}

/// Returns the chain that was asked for, if it tells of what the account tells.
fn asked<'a>(account: &Account<'a>) -> Option<&'a Chain> {
    let fault = account.fault.as_ref()?.fault.id;
    let names = |chain: &&Chain| chain.faults.iter().any(|named| named.fault == fault);
    account.moment.chains.iter().find(names)
}

fn fault(account: &Account<'_>) -> Link {
    let session = account.moment.session;
    let Some(broken) = &account.fault else {
        let planned = planned(session).map(|at| format!("next one at {}", account.when(at)));
        return Link::quiet("nothing is broken", planned.unwrap_or_default());
    };
    let (id, at) = (broken.fault.id, broken.at);
    let named = asked(account).and_then(|chain| chain.faults.iter().find(|n| n.fault == id));
    let confirmed = named.is_some_and(|named| named.confirmed == Confirmed::ButFor);
    let more = match account.others {
        0 => String::new(),
        others => format!(", {others} more"),
    };
    let lasts = words::lasts(&broken.fault.spec);
    let left = lasts.and_then(|lasts| lasts.0.checked_sub(account.ago(at).0)).map(Span);
    let when = match (broken.stage, broken.healed) {
        (Stage::Healed, Some(healed)) => format!("healed at {}{more}", account.when(healed)),
        (Stage::Healed, None) => format!("over{more}"),
        (Stage::Dormant, _) => format!("nothing shows yet{more}"),
        (Stage::Active, _) if confirmed => format!("✓ it's the cause{more}"),
        (Stage::Active, _) => match left {
            Some(left) => format!("back in {}{more}", span(left)),
            None if account.others > 0 => format!("{id} at {}{more}", account.when(at)),
            None => format!("fault {id}, at {}", account.when(at)),
        },
    };
    let lit = broken.stage != Stage::Healed || account.others > 0;
    let ink = if lit { Ink::Text } else { Ink::Muted };
    Link {
        lit,
        lines: [(ink, broken.did.clone()), (Ink::Muted, when)],
        target: target(session, id),
    }
}

fn target(session: &crate::lab::Session, id: crate::sim::FaultId) -> Selection {
    session.touched(id).map_or(Selection::Nothing, Selection::Record)
}

fn error(account: &Account<'_>) -> Link {
    let from_chain = asked(account).and_then(|chain| chain.errors.last());
    let Some((finding, over)) = account.error.or_else(|| from_chain.map(|finding| (finding, None)))
    else {
        if let Some(wrong) = wrong(account) {
            let lines = [(Ink::Text, wrong), (Ink::Muted, noticed(account))];
            return Link { lit: true, lines, target: Selection::Nothing };
        }
        return match account.fault.as_ref().map(|broken| broken.stage) {
            Some(Stage::Healed) | None => Link::quiet("no state is wrong", noticed(account)),
            Some(_) => Link::quiet("none yet", noticed(account)),
        };
    };
    // Where two stories are told, one example stands for all that came of it.
    let stories = account.stories.as_ref().filter(|_| account.is_forked());
    let mut first = stories.map_or_else(
        || plain(&words::headline(&account.moment.session.evidence(finding))),
        Stories::differ,
    );
    let second = match over {
        None if account.ago(finding.at) < MOMENT => "since just now".to_owned(),
        None => format!("for {}", span(account.ago(finding.at))),
        Some(end) => {
            first = first.replace("nobody leads", "nobody led");
            let lasted = span(end.since(finding.at));
            let ends_gap = |led: &(Instant, Address)| {
                finding.property == "no leader" && led.0 >= finding.at && led.0 <= end
            };
            match account.leads.filter(ends_gap) {
                Some((_, who)) => format!("for {lasted}, then {who} led"),
                None => format!("over after {lasted}"),
            }
        }
    };
    let ink = if over.is_none() { Ink::Text } else { Ink::Muted };
    Link {
        lit: over.is_none(),
        lines: [(ink, first), (Ink::Muted, second)],
        target: Selection::Record(finding.event),
    }
}

/// Says what a fault has made wrong inside, where no oracle has a word for it.
fn wrong(account: &Account<'_>) -> Option<String> {
    let broken = account.fault.as_ref().filter(|broken| broken.stage == Stage::Active)?;
    let struck = account.moment.session.struck(broken.fault.id)?;
    let nodes = &account.moment.scene.nodes;
    let is_missed = || nodes.iter().any(|node| awaits_leader(node.glance.role));
    Some(match &broken.fault.spec {
        FaultSpec::GrayContent { content: Content::Stale, .. } => "some answers are old".to_owned(),
        FaultSpec::GrayContent { .. } => "some answers are wrong".to_owned(),
        FaultSpec::Gray { delay, .. } if account.flow.is_none() => {
            let does =
                if delay.is_some() { "answers clients late" } else { "drops clients' calls" };
            format!("{} {does}", names(struck, 2))
        }
        FaultSpec::Equivocate { .. } => account.stories.as_ref()?.differ(),
        spec if is_disk(spec) => account.unwritten(),
        spec if silences(spec) && is_missed() => format!("nobody hears {}", names(struck, 2)),
        _ => return None,
    })
}

/// Returns whether a fault keeps writes from a disk.
const fn is_disk(spec: &FaultSpec) -> bool {
    matches!(spec, FaultSpec::SlowDisk { .. } | FaultSpec::FrozenDisk { .. })
}

/// Says who has noticed a fault that has made nothing wrong inside.
fn noticed(account: &Account<'_>) -> String {
    let Some(broken) = account.fault.as_ref().filter(|b| b.stage != Stage::Healed) else {
        return String::new();
    };
    let struck = account.moment.session.struck(broken.fault.id).unwrap_or_default();
    match account.noticed {
        Some((at, who, _)) => format!("{who} noticed after {}", span(at.since(broken.at))),
        None if !struck.iter().any(|struck| struck.is_node()) => "all nodes keep up".to_owned(),
        None if lies(&broken.fault.spec) => {
            format!("nobody suspects {}", names(struck, 2))
        }
        None if looks_well(account, &broken.fault.spec) => "checks: all healthy".to_owned(),
        None => "no node has noticed".to_owned(),
    }
}

/// Returns whether a fault is of the kind that a health check doesn't see, and there is one.
fn looks_well(account: &Account<'_>, spec: &FaultSpec) -> bool {
    let is_gray = matches!(
        spec,
        FaultSpec::Gray { .. }
            | FaultSpec::GrayContent { .. }
            | FaultSpec::GrayLink { .. }
            | FaultSpec::Leak { .. }
    );
    is_gray && !account.moment.session.scenario().monitors.is_empty()
}

fn failure(account: &Account<'_>) -> Link {
    let calls = &account.calls;
    let is_served = |finding: &&Finding| finding.property == "served";
    if let (Some(now), Some(finding)) =
        (account.unserved(), account.moment.standing.iter().copied().find(is_served))
    {
        let now = now.trim_end_matches('.').replace("Nobody", "nobody");
        let lines = [(Ink::Failure, now), (Ink::Muted, format!("{} calls wait", account.open()))];
        return Link { lit: true, lines, target: Selection::Record(finding.event) };
    }
    if let Some(finding) = account.broken.filter(|finding| !is_served(finding)) {
        let lines = [
            (Ink::Failure, words::headline(&account.moment.session.evidence(finding))),
            (Ink::Muted, format!("at {}", account.when(finding.at))),
        ];
        return Link { lit: true, lines, target: Selection::Record(finding.event) };
    }
    let waits = calls
        .waiting
        .map(|(client, waited)| (client, waited > calls.promised, bar(waited, calls.promised)));
    match (bad(calls), waits) {
        (None, Some((client, true, bar))) => {
            let lines = [(Ink::Failure, format!("no answer for {client}")), bar];
            Link { lit: true, lines, target: Selection::Member(client) }
        }
        (None, Some((client, false, bar))) if account.fault.is_some() => {
            let who = match calls.waiters {
                0 => "none yet".to_owned(),
                1 if account.flow.is_some() => format!("none yet: a call of {client}"),
                1 => format!("none yet: {client} waits"),
                many => format!("none yet: {many} clients wait"),
            };
            let lines = [(Ink::Text, who), bar];
            Link { lit: false, lines, target: Selection::Member(client) }
        }
        (None, _) if account.moment.scene.clients == 0 => Link::quiet("nobody calls", ""),
        (None, _) if calls.ended == 0 => Link::quiet("no call has ended yet", ""),
        (None, _) => {
            let second = format!("within {}", span(calls.slowest));
            Link::quiet("every call is answered", second)
        }
        (Some((first, second)), waits) => {
            let second = match waits {
                Some((_, true, bar)) => bar,
                _ => (Ink::Muted, second),
            };
            Link { lit: true, lines: [(Ink::Failure, first), second], target: Selection::Nothing }
        }
    }
}

/// Says how many calls failed or came late, out of how many.
fn bad(calls: &Calls) -> Option<(String, String)> {
    let slowest = || format!("the slowest took {}", span(calls.slowest));
    match (calls.unanswered, calls.late) {
        (0, 0) => None,
        (0, late) => Some((format!("{late} of {} answers late", calls.ended), slowest())),
        (lost, 0) => Some((format!("{lost} of {} calls failed", calls.ended), String::new())),
        (lost, late) => {
            Some((format!("{lost} of {} calls failed", calls.ended), format!("{late} came late")))
        }
    }
}

/// Draws how long a client has waited, out of how long it may.
pub(super) fn bar(waited: Span, promised: Span) -> (Ink, String) {
    let full = (waited.0 * BAR / promised.0.max(1)).min(BAR) as usize;
    let (thick, thin) = ("━".repeat(full), "─".repeat(BAR as usize - full));
    let ink = if waited > promised { Ink::Failure } else { Ink::Text };
    (ink, format!("{thick}{thin} {}", waits(waited, promised)))
}
