//! Chooses the key hints and status text shown with a run.

use super::Context;
use super::footer::Footer;
use super::screen::Offer;
use crate::faults::Target;
use crate::sim::collections::Sort;
use crate::tui::input::action::{Action, TalkAction};
use crate::tui::input::command::{Command, MILESTONES, NUDGES};
use crate::tui::lab::Lab;
use crate::tui::lab::build_control_hints::{key_hint, target_key_hint};
use crate::tui::overview::{Controls, Picture};
use crate::tui::screen_context::front::Front;
use crate::tui::talk::presenter::Presenter;
use crate::tui::widgets::key_row::KeyHint;

fn playback_status(lab: &Lab) -> String {
    match lab.incident.shown() {
        _ if !lab.running => "paused".to_owned(),
        Some(_) if lab.user_controls_time() && lab.pace.is_by_hand() => {
            format!("playing at {}%", lab.pace.within(100).0)
        }
        Some(_) => "playing".to_owned(),
        None => lab.pace.words(),
    }
}

/// Lists those of the lab's keys that matter now. The help has the others.
fn lab_keys(context: &Context<'_>, lab: &Lab) -> Vec<KeyHint> {
    let works = |command: Command| command.unavailable_reason(context).is_none();
    if lab.judged_comparison().is_some() {
        let keys = [
            (Action::Run.into(), "play both on"),
            (Command::OtherRun, "keep the other"),
            (Action::Compare.into(), "change"),
            (Action::Why.into(), "why"),
        ];
        let keys = keys.into_iter().filter(|(command, _)| works(*command));
        let hint = |(command, label)| key_hint(context.hints().names(command).take(1), label);
        return keys.filter_map(hint).collect();
    }
    let is_comparing = lab.is_comparing();
    let shows_levels = lab.picture == Picture::ServiceLevels;
    let repair = lab.repair_offer();
    let keys: [(bool, Command, &str); 12] = [
        (context.presenter.is_some() && !is_comparing, Action::Compare.into(), "what if"),
        (is_comparing, Command::OtherRun, "keep the other"),
        (is_comparing, Action::Compare.into(), "change"),
        (
            lab.comparison().is_some_and(|it| it.twin.shared.parting.is_some()),
            Command::OPEN,
            "go to divergence",
        ),
        (matches!(lab.picture, Picture::SpaceTime(_)), Action::Picture.into(), "cluster"),
        (lab.viewpoint().is_some(), Action::Observe.into(), "next point of view"),
        (true, Action::ServiceLevels.into(), if shows_levels { "graph" } else { "service levels" }),
        (
            !matches!(repair, Some(Err(_))),
            Action::Heal.into(),
            if repair.is_some() { "repair" } else { "heal" },
        ),
        (true, Action::Run.into(), if lab.running { "pause" } else { "run" }),
        (!lab.running, Action::Next.into(), "step"),
        (true, Action::Why.into(), "why"),
        (lab.faults.is_empty(), Command::Manual, "manual"),
    ];
    let (arrows, label) = target_key_hint(context.keymap, &target(lab));
    let target = (arrows, context.theme.tell(label).into_owned());
    let keys = keys.into_iter().filter(|(matters, command, _)| *matters && works(*command));
    let hints =
        keys.filter_map(|(_, it, label)| key_hint(context.hints().names(it).take(1), label));
    let has_target = works(Action::Class('1').into());
    let target = has_target.then_some(target);
    let mut hints: Vec<KeyHint> = target.into_iter().chain(hints).collect();
    // The keys of a number come first, and leave no room for the target.
    if lab.dial().is_some() && has_target {
        hints.rotate_left(1);
    }
    // A talk's own keys take half of the row, and a paused run must still say how it goes on.
    let run = context.hints().name(Action::Run);
    if context.presenter.is_some() && !lab.running {
        hints.order_by_key(|(key, _)| *key != run);
    }
    hints
}

fn target(lab: &Lab) -> Target {
    lab.aimed().map_or(Target::Leader, Target::Node)
}

/// Returns the footer of the open run, or of the talk that shows it.
pub(crate) fn footer(context: &Context<'_>, lab: &Lab) -> Footer {
    if let Front::Slide(lab, show) = context.front {
        let what_if = context.key_hints(&[Offer::of(Action::Compare, "what if")]);
        return Footer::new(context, show.hints(lab, context.keymap), what_if);
    }
    let mut optional = Vec::new();
    let mut keys = if matches!(context.front, Front::Incident(_)) {
        let offers = context.offers();
        let named = |offer: &Offer| {
            let keys = offer.commands.iter().map(|command| context.hints().name(*command));
            match offer.commands.len() {
                ..=2 => key_hint(keys, offer.label),
                _ => key_hint([context.hints().hint(&offer.commands)].into_iter(), offer.label),
            }
        };
        // The help has those that follow the sources.
        let main = offers.split_inclusive(|it| it.commands == [Action::Details.into()]).take(1);
        let steps = offers.iter().find(|offer| offer.commands == MILESTONES);
        optional.extend(steps.and_then(named));
        main.flatten().filter_map(named).collect()
    } else {
        lab_keys(context, lab)
    };
    if lab.dial().is_some() {
        keys.splice(
            0..0,
            key_hint(NUDGES.iter().map(|key| context.hints().name(*key)), "smaller, larger"),
        );
    }
    if context.presenter.is_some() {
        let of_talk = [(TalkAction::Next, "next"), (TalkAction::Replay, "back to the talk")];
        let hint = |(action, label)| key_hint([context.keymap.talk_key(action)].into_iter(), label);
        keys.splice(0..0, of_talk.into_iter().filter_map(hint));
    }
    let back = |command, label| key_hint(context.hints().names(command).take(1), label);
    if lab.exercise().is_some_and(|lesson| !lesson.leads()) {
        keys.splice(0..0, back(Command::OpenLab, "back to the lesson"));
    }
    Footer::new(context, keys, optional)
}

/// Collects the controls shown with a run: the key hints, the fault target, the playback status and
/// any notice or caption.
pub(crate) fn run_controls<'a>(context: &Context<'a>, lab: &Lab) -> Controls<'a> {
    let card = context.presenter.and_then(|show| show.card(lab));
    // A slide of an older talk has its number in the footer.
    let counter = context.presenter.filter(|_| card.is_some()).map(Presenter::counter);
    let taken = 2 + counter.as_ref().map_or(0, |it| it.len() + 3);
    let mut keys = footer(context, lab).row(usize::from(context.size.0).saturating_sub(taken));
    keys.extend(counter.map(|it| (it, String::new())));
    let mut time = playback_status(lab);
    if context.presenter.is_some() && card.is_none() {
        time = format!("experiment   {time}");
    }
    // What an exercise still lacks takes the place of the usual suggestion, which would lead away from it.
    let homework = lab.homework.as_ref().filter(|_| lab.event.is_none());
    let notice = context.toast.map(str::to_owned).or_else(|| homework?.shortfall(lab.session()));
    Controls {
        keymap: context.keymap,
        aim: target(lab),
        picture: lab.picture,
        said: notice,
        keys,
        time,
        card,
    }
}
