//! Chooses the key hints and status text shown with a run.

use crate::faults::Target;

use crate::tui::input::action::{Action, TalkAction};
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::lab::build_control_hints::{KEYS, key_hint, target_key_hint};
use crate::tui::lab::lesson_controller::LessonController;
use crate::tui::overview::{Controls, Picture};
use crate::tui::screen_context::Context;

/// The key hints that are listed first while two runs are shown side by side.
const COMPARISON_KEYS: [(&[Command], &str); 3] = [
    (&[Command::OPEN], "go to divergence"),
    (&[Command::Action(Action::Compare)], "change"),
    (&[Command::BACK], "close"),
];

/// The key hints that apply only to service graph scenarios.
const SERVICE_GRAPH_KEYS: [(&[Command], &str); 1] =
    [(&[Command::Action(Action::ServiceLevels)], "service levels")];

fn playback_status(lab: &Lab) -> String {
    match &lab.incident {
        _ if !lab.running => "paused".to_owned(),
        Some(_) if lab.user_controls_time() && lab.pace.is_by_hand() => {
            format!("playing at {}%", lab.pace.within(100).0)
        }
        Some(_) => "playing".to_owned(),
        None => lab.pace.words(),
    }
}

/// Collects the controls shown with a run: the key hints, the fault target, the playback status and
/// any notice or caption.
pub(crate) fn run_controls<'a>(context: &Context<'a>, lab: &Lab) -> Controls<'a> {
    let selected = lab.aimed().map_or(Target::Leader, Target::Node);
    let lesson = lab.guide.as_deref().filter(|lesson| lesson.leads());
    let mut keys = Vec::new();
    if Action::Class('1').unavailable_reason(context).is_none() {
        keys.push(target_key_hint(context.keymap, &selected));
    }
    let beside: &[(&[Command], &str)] = if lab.other.is_some() { &COMPARISON_KEYS } else { &[] };
    let is_listed = |commands: &[Command]| beside.iter().any(|(known, _)| *known == commands);
    let usual = KEYS.iter().filter(|(commands, _)| !is_listed(commands));
    for (commands, label) in beside.iter().chain(&SERVICE_GRAPH_KEYS).chain(usual).copied() {
        let works = |command: &&Command| command.unavailable_reason(context).is_none();
        let names = commands.iter().filter(works).map(|command| context.hints().name(*command));
        let label = match (commands[0], lab.picture) {
            (Command::Action(Action::Run), _) if lab.running => "pause",
            (Command::Action(Action::Picture), Picture::SpaceTime(_)) => "cluster",
            (Command::Action(Action::ServiceLevels), Picture::ServiceLevels) => "graph",
            _ => label,
        };
        keys.extend(key_hint(names, label));
    }
    if crate::tui::incident::is_shown(lab) {
        let offered = crate::tui::incident::footer_actions(lab).into_iter();
        let name = |(actions, label): (&[Action], &str)| {
            key_hint(actions.iter().map(|action| context.keymap.key(*action)), label)
        };
        keys = offered.filter_map(name).collect();
    }
    // While a lesson waits for an answer, hide the run's key hints, so that the learner has one
    // thing to do at a time.
    if lesson.is_some_and(LessonController::waits) {
        keys.clear();
    }
    let mut time = playback_status(lab);
    let mut card = None;
    if let Some(show) = context.presenter {
        card = show.card(lab);
        if card.is_some() {
            keys = show.hints(lab, context.keymap);
        } else {
            time = format!("what if?   {time}");
            let of_talk = [(TalkAction::Next, "next"), (TalkAction::Replay, "back to the talk")];
            let hint =
                |(action, label)| key_hint([context.keymap.talk_key(action)].into_iter(), label);
            keys.splice(0..0, of_talk.into_iter().filter_map(hint));
        }
    }
    // What an exercise still lacks takes the place of the usual suggestion, which would lead away from it.
    let homework = lab.homework.as_ref().filter(|_| lab.event.is_none());
    let notice = context.toast.map(str::to_owned).or_else(|| homework?.shortfall(lab.session()));
    if lab.guide.is_some() && lesson.is_none() {
        keys.insert(0, (context.hints().name(Command::FreePlay), "back to the lesson".to_owned()));
    }
    if context.stacked.is_some() && lab.guide.is_none() {
        keys.insert(0, (context.keymap.key(Action::Back), "back".to_owned()));
    }
    Controls {
        keymap: context.keymap,
        aim: selected,
        picture: lab.picture,
        said: notice,
        keys,
        time,
        card,
    }
}
