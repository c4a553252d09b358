//! The entries of the home screen and of its sub-lists.

use super::{Choice, all_choices, file_stem};
use crate::lab::incidents;
use crate::lab::parse::name_lookup;
use crate::lab::scenario::builtin;
use crate::lab::scenario::script::moments::MOMENTS;
use crate::lessons;
use crate::lessons::{COURSE, LESSONS, glossary};
use crate::sim::collections::Sort;
use crate::talks::TALKS;
use crate::tui::input::action::Action;
use crate::tui::screen_context::builtin_content::LessonStatus;
use crate::tui::screen_context::startup_options::{EntryKind, HomeEntry};
use crate::tui::screen_context::{Context, builtin_content};
use crate::tui::widgets::styled_row::count;

/// Name of the protocol that simulates service graphs.
const MESH: &str = "mesh";

/// A page of the home screen: the top page or one of its sub-lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::tui) enum Page {
    Top,
    Exercises,
    Talks,
    Moments,
    Protocols,
    /// The list of built-in scenarios for the protocol with this name.
    Scenarios(&'static str),
    Files,
    Glossary,
}

/// A group of entries on a page of the home screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::tui) enum Section {
    Start,
    Practice,
    Lessons,
    Incidents,
    Reference,
    More,
    /// A group in a sub-list, with its heading.
    Other(&'static str),
}

impl Section {
    /// Whether the section is at the top of the home screen, without a heading.
    pub(in crate::tui) fn is_first(self) -> bool {
        matches!(self, Self::Start | Self::Practice)
    }
}

/// What happens when the user presses Enter on a home screen entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::tui) enum Target<'a> {
    Choice(Choice<'a>),
    Action(Action),
    Page(Page),
    Incident(&'static str),
    Talk(&'static str),
    Moment(&'static str),
    EndTalk,
    OnCall,
    Design,
}

/// One selectable row of the home screen.
pub(in crate::tui) struct Entry<'a> {
    pub(in crate::tui) page: Page,
    pub(in crate::tui) section: Section,
    pub(in crate::tui) target: Target<'a>,
    pub(in crate::tui) name: String,
    /// A short note shown after the entry's name, such as a lesson's duration.
    pub(in crate::tui) note: String,
    /// The description that is shown while the entry is selected.
    pub(in crate::tui) description: String,
    /// The user's progress, if the entry is a built-in lesson.
    pub(in crate::tui) status: Option<LessonStatus>,
}

fn entry<'a>(
    (page, section): (Page, Section),
    target: Target<'a>,
    [name, note, description]: [&str; 3],
) -> Entry<'a> {
    let (name, note, description) = (name.to_owned(), note.to_owned(), description.to_owned());
    Entry { page, section, target, name, note, description, status: None }
}

const START: (Page, Section) = (Page::Top, Section::Start);

const PRACTICE: (Page, Section) = (Page::Top, Section::Practice);

const ON_CALL: [&str; 3] = [
    "On call",
    "diagnose a hidden fault",
    "You are paged. Read the dashboard, probe the nodes, name the failure class and restore \
     service. The debrief shows what each action would have done.",
];

const DESIGN: [&str; 3] = [
    "Design",
    "build to withstand faults",
    "Choose a protocol, replicas and mechanisms for a brief and a budget. The simulator then \
     attacks your design.",
];

/// Lists the entries of all home screen pages. The selection is stored as an index into this list,
/// so entries that come and go are placed last to keep the other indices stable.
pub(in crate::tui) fn entries<'a>(context: &Context<'a>) -> Vec<Entry<'a>> {
    let mut chosen = all_choices(context).into_iter().map(choice_entry);
    let first = chosen.next();
    let (mut start, mut listed): (Vec<_>, Vec<_>) =
        chosen.partition(|entry| entry.section.is_first());
    listed.order_by_key(|entry| entry.page == Page::Files);
    if context.presenter.is_some() {
        let about = "Ends the talk and closes its run.";
        start.push(entry(START, Target::EndTalk, ["End the talk", "", about]));
    }
    let protocols = protocols(&listed);
    let groups = sublist_entries(&listed, protocols.len());
    let fixed = first.into_iter().chain(reference_entries()).chain(incidents()).chain(groups);
    fixed
        .chain(talks())
        .chain(moments())
        .chain(glossary_entries())
        .chain(protocols)
        .chain(listed)
        .chain(start)
        .collect()
}

fn choice_entry(choice: Choice<'_>) -> Entry<'_> {
    let target = Target::Choice(choice);
    match choice {
        Choice::Return(name) => entry(START, target, ["Resume", name, "Returns to the open run."]),
        Choice::FirstRun => {
            let note = "a live cluster to break";
            let about = "Press Enter to start the cluster, 1 to crash its leader, and w to see the \
                fault, the error and the failure. Then take lesson 1.";
            entry(START, target, ["Lab", note, about])
        }
        Choice::Listed(listed) => file_entry(listed, target),
    }
}

fn file_entry<'a>(listed: &'a HomeEntry, target: Target<'a>) -> Entry<'a> {
    let HomeEntry { name, line, .. } = listed;
    let file = |heading| {
        entry(
            (Page::Files, Section::Other(heading)),
            target,
            [file_stem(name), line.as_str(), line],
        )
    };
    match listed.room {
        EntryKind::Replay => file("Saved runs"),
        EntryKind::Lesson if name == builtin_content::REVIEW_ENTRY => {
            let about =
                "Asks one new question on each built-in lesson that is due, mistakes first.";
            entry(PRACTICE, target, ["Review", line, about])
        }
        EntryKind::Lesson => lesson_entry(listed, target).unwrap_or_else(|| file("Your lessons")),
        EntryKind::Scenario if name_lookup::protocol(listed.protocol).is_err() => {
            file("Your scenarios")
        }
        EntryKind::Scenario => {
            let place = (Page::Scenarios(listed.protocol), Section::Other(""));
            entry(place, target, [line, "", &format!("{line}. To run it: faultlab run {name}")])
        }
    }
}

/// Creates the home screen entry for a built-in lesson or exercise. Returns `None` if the lesson is
/// not built in.
fn lesson_entry<'a>(listed: &HomeEntry, target: Target<'a>) -> Option<Entry<'a>> {
    let index = LESSONS.iter().position(|(name, _)| *name == listed.name)?;
    let (_, text) = LESSONS[index];
    let (title, (_, minutes)) = (builtin::field(text, "title")?, lessons::heading(text)?);
    let status = LessonStatus::from_entry(listed);
    let note = match status {
        LessonStatus::Done => "✓".to_owned(),
        LessonStatus::Started => "started".to_owned(),
        LessonStatus::Failed => "retry".to_owned(),
        LessonStatus::Next => "next".to_owned(),
        LessonStatus::Open => format!("{minutes} min"),
    };
    let (place, name) = if index < COURSE {
        ((Page::Top, Section::Lessons), format!("{:>2} {title}", index + 1))
    } else if listed.name == lessons::EXAM {
        ((Page::Top, Section::More), title.to_owned())
    } else {
        ((Page::Exercises, Section::Other("")), title.to_owned())
    };
    Some(Entry { status: Some(status), ..entry(place, target, [&name, &note, &listed.line]) })
}

/// Creates the home screen entries for the taxonomy, the practice screens, the glossary and the
/// tables of simulation results.
fn reference_entries() -> Vec<Entry<'static>> {
    let board = |section, action: Action, name, note| {
        let about = action.entry().map_or("", |entry| entry.says);
        entry((Page::Top, section), Target::Action(action), [name, note, about])
    };
    let terms = count(glossary::terms().count(), "term");
    let about = "Short definitions, each with a lesson or scenario that shows the term.";
    let place = (Page::Top, Section::Reference);
    vec![
        board(Section::Start, Action::Taxonomy, "Taxonomy", "the nine failure classes"),
        entry(PRACTICE, Target::OnCall, ON_CALL),
        entry(PRACTICE, Target::Design, DESIGN),
        entry(place, Target::Page(Page::Glossary), ["Glossary", &terms, about]),
        board(Section::Reference, Action::Table, "Tolerance", "protocol by class"),
        board(Section::Reference, Action::Remedies, "Remedies", "mechanism by class"),
        board(Section::More, Action::Lattice, "Lattice", "how classes relate"),
    ]
}

fn incidents<'a>() -> impl Iterator<Item = Entry<'a>> {
    incidents::INCIDENTS.iter().filter_map(|(name, text)| {
        let (title, about) =
            (builtin_content::incident_title(name), builtin::field(text, "summary")?);
        let place = (Page::Top, Section::Incidents);
        Some(entry(
            place,
            Target::Incident(name),
            [&title, &incidents::find(name)?.clock.date, about],
        ))
    })
}

/// Creates the entries that open the home screen's sub-lists, such as Exercises and Talks.
fn sublist_entries<'a>(listed: &[Entry<'_>], protocols: usize) -> Vec<Entry<'a>> {
    let on = |page| listed.iter().filter(|entry| entry.page == page).count();
    let (graphs, files) = (Page::Scenarios(MESH), on(Page::Files));
    let group = |page, name, note: String, about| {
        entry((Page::Top, Section::More), Target::Page(page), [name, note.as_str(), about])
    };
    vec![
        group(
            Page::Exercises,
            "Exercises",
            count(on(Page::Exercises), "short task"),
            "Break a cluster with a limited number of faults, or name a fault from its symptoms.",
        ),
        group(
            Page::Moments,
            "Textbook",
            count(MOMENTS.len(), "moment"),
            "Famous runs from the papers, one message at a time. Take over at any point.",
        ),
        group(
            Page::Talks,
            "Talks",
            format!("{} ready to present", TALKS.len()),
            "Prepared talks with live runs. PageDown and PageUp move through a talk.",
        ),
        group(
            Page::Protocols,
            "Protocols",
            format!("{protocols} with scenarios"),
            "Consensus, replication, commit and membership protocols, with scenarios that each \
             one tolerates or fails.",
        ),
        group(
            graphs,
            "Service graphs",
            count(on(graphs), "example"),
            "Services that call each other, with pools, retries and health checks. Run `faultlab \
             new mesh` to describe your own.",
        ),
        group(
            Page::Files,
            "Your files",
            if files == 0 { "none yet".to_owned() } else { count(files, "file") },
            "Runs that you saved with s, and lessons that you wrote.",
        ),
    ]
}

/// Creates one home screen entry for each protocol that has scenarios.
fn protocols<'a>(listed: &[Entry<'_>]) -> Vec<Entry<'a>> {
    let mut pages: Vec<Page> = Vec::new();
    for entry in listed {
        if !pages.contains(&entry.page) {
            pages.push(entry.page);
        }
    }
    let protocol = |page| {
        let Page::Scenarios(name) = page else { return None };
        let protocol = name_lookup::protocol(name).ok().filter(|_| name != MESH)?;
        let scenarios = count(listed.iter().filter(|entry| entry.page == page).count(), "scenario");
        let name = protocol.display_name();
        let about = format!("{name}: {}. Tolerates {}.", protocol.title, protocol.bears);
        let place = (Page::Protocols, Section::Other(""));
        Some(entry(place, Target::Page(page), [name, &scenarios, &about]))
    };
    pages.into_iter().filter_map(protocol).collect()
}

fn talks<'a>() -> impl Iterator<Item = Entry<'a>> {
    TALKS.iter().map(|(name, text)| {
        let title = builtin::field(text, "title").unwrap_or(name);
        let about = format!(
            "PageDown and PageUp move through the talk. `faultlab present {name}` opens it with \
             the projector theme."
        );
        entry((Page::Talks, Section::Other("")), Target::Talk(name), [title, "", &about])
    })
}

fn glossary_entries<'a>() -> impl Iterator<Item = Entry<'a>> {
    let sections = glossary::sections().iter();
    let terms = sections.flat_map(|section| section.terms.iter().map(move |term| (section, term)));
    terms.enumerate().map(|(index, (section, term))| {
        let place = (Page::Glossary, Section::Other(&section.title));
        let about = format!(
            "{} Enter opens {}.",
            term.definition,
            builtin_content::example_label(&term.see)
        );
        entry(place, Target::Action(Action::Term(index)), [&term.name, &term.definition, &about])
    })
}

fn moments<'a>() -> impl Iterator<Item = Entry<'a>> {
    MOMENTS.iter().filter_map(|(name, text)| {
        let (title, protocol) = builtin::heading(text)?;
        let about = format!("Enter plays {name} line by line. Any other action takes over.");
        Some(entry(
            (Page::Moments, Section::Other("")),
            Target::Moment(name),
            [title, protocol.display_name(), &about],
        ))
    })
}
