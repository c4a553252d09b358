//! The commands of manual mode, and the footer in which each can be clicked.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::follows_script;
use crate::lab::text::message_fields;
use crate::lab::text::values::ValueNames;
use crate::tui::input::action::Action;
use crate::tui::input::command::{CLASSES, Command, LEFT_RIGHT, Scope, UP_DOWN};
use crate::tui::lab::Lab;
use crate::tui::screen_context::Context;
use crate::tui::screen_context::screen::{Commands, Offer};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// The clickable rows are numbered: the offers, and from here on the waiting messages.
pub(super) const FIRST_MESSAGE: usize = 100;

/// The width from which one row holds the keys that do not act on a message.
const ONE_ROW_FROM: u16 = 116;

pub(crate) struct Keys;

pub(crate) enum Clicked {
    Command(Command),
    Message(usize),
}

pub(crate) fn clicked(context: &Context<'_>, row: usize) -> Option<Clicked> {
    let command = || Some(Clicked::Command(Keys.offers(context).get(row)?.commands[0]));
    row.checked_sub(FIRST_MESSAGE).map(Clicked::Message).or_else(command)
}

/// Lists the offers of the footer's first row, which depend on what is waiting.
fn main_offers(lab: &Lab) -> Vec<Offer> {
    let has_message = lab.selected_message().is_some();
    let select = Offer::new(&UP_DOWN, "message", "Selects a message that is in flight or held.");
    if follows_script(lab) {
        let next = if lab.has_next_line() || !lab.is_quiet() {
            Offer::new(&[Command::OPEN], "play the next line", "Plays one action of the script.")
        } else {
            Offer::of(Command::Moment, "next textbook moment")
        };
        return [next]
            .into_iter()
            .chain(has_message.then_some(Offer { label: "take over at a message", ..select }))
            .collect();
    }
    let offers = [
        Offer::new(&[Command::OPEN], "deliver", "Delivers the selected message."),
        Offer::of(Command::Drop, "drop"),
        Offer::of(Command::Hold, "hold"),
        Offer::of(Command::Duplicate, "duplicate"),
        select,
        Offer::of(Command::CrashAfter, "deliver, then crash"),
    ];
    offers.into_iter().filter(|_| has_message).collect()
}

impl Commands for Keys {
    fn scope(&self) -> Scope {
        Scope::Manual
    }

    fn offers(&self, context: &Context<'_>) -> Vec<Offer> {
        let mut offers = context.lab.map(main_offers).unwrap_or_default();
        let back = Offer::new(&[Action::Again.into()], "back to the talk", "Ends the experiment.");
        offers.extend(context.presenter.map(|_| back));
        let (is_script, shows_stage) =
            context.lab.map_or((false, false), |lab| (follows_script(lab), lab.manual.shows_stage));
        let acts = [
            Offer::new(&LEFT_RIGHT, "node", "Selects a node, or a client that is waiting."),
            Offer::of(Command::Write, "write"),
            Offer::of(Command::Read, "read"),
            Offer::of(Command::TimeOut, "time out"),
            Offer::new(
                &[Action::Run.into()],
                if is_script { "play or pause" } else { "deliver all" },
                "Delivers messages until none is in flight.",
            ),
            Offer::new(&CLASSES, "faults", "Injects a fault into the selected node."),
        ];
        let looks = [
            Offer::new(
                &[Action::Picture.into()],
                if shows_stage { "diagram" } else { "stage" },
                "Switches between the sequence diagram and the stage.",
            ),
            Offer::new(&[Command::StepBack], "back", "Takes back the last action."),
            Offer::of(Command::BACK, "leave"),
            Offer::new(&[Command::OpenLab], "lab", "Starts the clock again, and shows the lab."),
            Offer::of(Action::Help, "help"),
            Offer::of(Command::Glossary, "glossary"),
            Offer::new(
                &[Command::PALETTE],
                "search or sentence",
                "Searches, or takes a sentence such as `wait 1s`.",
            ),
        ];
        // While a script plays, looking at it matters more than acting.
        let steps = [
            Offer::new(&[Action::Next.into()], "step", "Delivers the next message."),
            Offer::of(Action::Switches, "mechanisms"),
        ];
        let groups: [&[Offer]; 3] =
            if is_script { [&steps, &looks, &acts] } else { [&acts, &looks, &steps] };
        offers.extend(groups.concat());
        offers.extend([
            Offer::new(
                &[Action::Share.into()],
                "save",
                "Saves the run as a replay and as a script.",
            ),
            Offer::new(&[Command::Manual], "let it run", "Starts the clock again."),
            Offer::of(Action::Why, "why"),
            Offer::of(Action::Heal, "heal"),
            Offer::of(Action::Details, "details"),
            Offer::of(Action::Compare, "compare"),
            Offer::new(
                &[Command::PAGE_UP, Command::PAGE_DOWN],
                "earlier messages",
                "Scrolls the sequence diagram.",
            ),
        ]);
        let anew =
            [Offer::of(Action::Again, "restart"), Offer::of(Command::ChangeProtocol, "protocol")];
        offers.extend(anew.into_iter().filter(|_| context.presenter.is_none()));
        offers
    }
}

/// Returns the number of rows of the footer.
pub(super) fn height(lab: &Lab, width: u16) -> u16 {
    if follows_script(lab) { 2 } else { 3 + u16::from(width < ONE_ROW_FROM) }
}

/// Draws the selected message's name and ends, and then all its fields.
fn draw_message(lab: &Lab, at: Rect, canvas: &mut Canvas<'_>) {
    let Some((_, it, pattern)) = lab.selected_message() else { return };
    let (session, name) = (lab.session(), format!(" {} {} → {} ", pattern.name, it.from, it.to));
    let carried = session.carried_name(it.sent);
    let fields = message_fields::all(&it.detail, carried.as_deref(), &ValueNames::of_run(session));
    canvas.line(
        at,
        &[(StyleRole::Selection, name), (StyleRole::Text, format!(" {}", fields.join(", ")))],
    );
}

pub(super) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    area: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let (mut x, mut y, main) = (area.x, area.y, main_offers(lab).len());
    if !follows_script(lab) {
        draw_message(lab, Rect { height: area.height.min(1), ..area }, canvas);
        y += 1;
    }
    for (index, offer) in Keys.offers(context).into_iter().enumerate() {
        let key = context.keymap.hints(Scope::Manual).hint(&offer.commands);
        let width = (key.width() + 1 + offer.label.len()) as u16;
        if index == main || index > main && x + width > area.right() {
            (x, y) = (area.x, y + 1);
        }
        if y < area.bottom() && x + width <= area.right() && !key.is_empty() {
            let at = Rect::new(x, y, width, 1);
            canvas.line(
                at,
                &[(StyleRole::Title, key), (StyleRole::Muted, format!(" {}", offer.label))],
            );
            drawn.rows.push((at, index));
            x += width + 2;
        }
    }
}
