//! Words what reruns have shown about a fault.

use crate::causes::attribution::{Blame, Effect, Fate, Share};
use crate::english;
use crate::lab::assessment::properties;
use crate::lab::session::request_log::Counts;
use crate::oracles::display_names;
use crate::sim::FaultId;
use crate::tui::widgets::assessment_text::class_title;

/// Returns a long and a short form. `counts` are those of the whole run.
fn amount(Share { effect, drop, sure }: Share, counts: Counts) -> [String; 2] {
    // A step through the events of one instant can leave a request for the next step.
    let at_most = |all: u32| sure.min(all.into());
    let forms = match effect {
        Effect::Unsafe(property) => {
            let headline = properties::headline_of(property).map_or("a violation", |it| it.text);
            [display_names::error_name(property), headline].map(str::to_owned)
        }
        Effect::Violation(property) => {
            let class = class_title(display_names::for_property(property).class);
            [display_names::error_name(property), class].map(str::to_owned)
        }
        Effect::Requests(Fate::Corrupt) => {
            let count = at_most(counts.wrong_reads);
            [english::count(count, "corrupt read"), format!("{count} corrupt")]
        }
        Effect::Requests(Fate::Stale) => {
            let count = at_most(counts.stale_reads);
            [english::count(count, "stale read"), format!("{count} stale")]
        }
        Effect::Requests(Fate::Failed) => {
            let (count, all) = (at_most(counts.failed()), counts.failed());
            let long = match () {
                () if counts.timed_out == all => english::count(count, "timeout"),
                () if counts.rejected == all => english::count(count, "rejection"),
                () => format!("{count} failed"),
            };
            [long, format!("{count} failed")]
        }
        Effect::Requests(Fate::Partial) => [(); 2].map(|()| format!("{sure} partial")),
        Effect::Requests(Fate::Slow | Fate::Waiting) => [(); 2].map(|()| format!("{sure} slow")),
    };
    forms.map(|it| if sure < drop { format!("at least {it}") } else { it })
}

/// Returns the forms of a fault's mark, longest first. `counts.slow` is that of the lanes.
pub(super) fn of_one(blame: &Blame, counts: Counts) -> Vec<String> {
    let effects = match blame {
        Blame::Caused(effects) => effects,
        Blame::Worsened(share) => {
            let [long, short] = amount(*share, counts);
            return vec![
                format!("added {long}"),
                format!("added {short}"),
                "made it worse".to_owned(),
            ];
        }
        Blame::ChangedLeader => {
            return ["only changed the leader", "changed leader"].map(String::from).into();
        }
        Blame::Mixed => {
            return ["caused some, prevented some", "mixed effect"].map(String::from).into();
        }
        Blame::Unclear => return vec!["effect unclear".to_owned()],
        Blame::CausedError(property) => {
            let error = display_names::error_name(property);
            return vec![format!("caused {error}"), "caused an error".to_owned()];
        }
        Blame::NotNeeded => {
            return ["fails without it too", "fails anyway"].map(String::from).into();
        }
        Blame::Pending => return vec!["rerunning".to_owned()],
        Blame::NotACause => return vec!["not a cause".to_owned()],
    };
    let forms: Vec<_> = effects.iter().map(|it| amount(*it, counts)).collect();
    let list = |kept: usize, form: usize| {
        let parts = forms[..kept].iter().map(|part| part[form].as_str());
        format!("caused {}", parts.collect::<Vec<_>>().join(", "))
    };
    let mut marks = vec![list(forms.len(), 0)];
    marks.extend((1..forms.len()).rev().map(|kept| list(kept, 0) + " etc."));
    marks.extend([0, 1].map(|form| list(1, form)));
    // A narrow screen has no room for both the verb and "at least".
    marks.extend((effects[0].sure < effects[0].drop).then(|| forms[0][1].clone()));
    marks.push("caused a failure".to_owned());
    marks
}

/// Returns the forms of the mark of a row that several faults share.
pub(super) fn of_several(blames: &[(FaultId, Option<&Blame>)], counts: Counts) -> Vec<String> {
    let worst = |(id, blame): &(FaultId, Option<&Blame>)| match blame {
        Some(Blame::Caused(effects)) => Some((*id, amount(effects[0], counts))),
        _ => None,
    };
    let causes: Vec<_> = blames.iter().filter_map(worst).collect();
    let ids = causes.iter().map(|it| it.0.to_string()).collect::<Vec<_>>().join(", ");
    let each = |form: usize| {
        causes.iter().map(|(id, it)| format!("{id}: {}", it[form])).collect::<Vec<_>>().join(", ")
    };
    match &causes[..] {
        [] if blames.iter().all(|it| it.1 == Some(&Blame::NotACause)) => {
            vec!["not causes".to_owned()]
        }
        [] => Vec::new(),
        [(id, [long, short])] => vec![
            format!("{id} caused {long}"),
            format!("{id} caused {short}"),
            each(0),
            each(1),
            format!("{id} is a cause"),
        ],
        many => {
            let shared =
                Some(&many[0].1[1]).filter(|it| many.iter().all(|other| other.1[1] == **it));
            let mut marks = Vec::from_iter(shared.map(|it| format!("{ids}: {it}")));
            marks.extend([
                each(0),
                each(1),
                format!("{ids} are causes"),
                format!("{} causes", many.len()),
            ]);
            marks
        }
    }
}
