//! The entries of the home screen and of its lists.

use super::{Choice, all_choices, file_stem};
use crate::english;
use crate::incidents;
use crate::lab::parse::name_lookup;
use crate::lab::scenario::builtin;
use crate::lab::scenario::script::moments::MOMENTS;
use crate::lessons::{COURSE, EXAM, GUIDED_CASE, LESSONS, TASKS, glossary, short_path};
use crate::narration::lab_experiments::Tour;
use crate::sim::collections::Sort;
use crate::talks::TALKS;
use crate::tui::input::action::Action;
use crate::tui::screen_context::builtin_content::LessonStatus;
use crate::tui::screen_context::startup_options::{EntryKind, FIRST_RUN, HomeEntry};
use crate::tui::screen_context::{Context, builtin_content};
use crate::{design, lessons};

/// The six entries of the top page, and before them the one that resumes what is open.
pub(super) const TOP_ENTRIES: usize = 7;

pub(super) const PATH_LEADS_ON: &str =
    "Enter leads through them, and then into the rest of the course.";

/// A page of the home screen: the top page or one of its lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::tui) enum Page {
    Top,
    /// The entry only keeps the indices of the others stable.
    Hidden,
    Course,
    /// The exercises of the lesson with this index, which are shown beside it.
    Exercises(usize),
    Outages,
    Practice,
    Teach,
    Moments,
    Reference,
    Protocols,
    Scenarios,
    ServiceGraphs,
    Files,
    Glossary,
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
    /// The fault-free cluster of the protocol with this name.
    Protocol(&'static str),
    EndTalk,
    ShortPath,
    GuidedCase,
    OnCall,
    /// The brief with this index, or the list of briefs.
    Design(Option<usize>),
}

/// One selectable row of the home screen.
pub(in crate::tui) struct Entry<'a> {
    pub page: Page,
    /// The title of its group in a long list.
    pub heading: &'static str,
    pub target: Target<'a>,
    pub name: String,
    /// What it is about.
    pub about: String,
    /// The user's progress, if it is a built-in lesson or a brief.
    pub status: Option<LessonStatus>,
    /// Its index in the course, if it is one of its lessons.
    pub lesson: Option<usize>,
}

impl Entry<'_> {
    /// Returns the name of the lesson, exercise or exam that the entry lists, if it lists one.
    pub fn lesson_name(&self) -> Option<&str> {
        match self.target {
            Target::Choice(Choice::Listed(listed)) if listed.room == EntryKind::Lesson => {
                Some(&listed.name)
            }
            _ => None,
        }
    }

    /// Returns whether this is the exercise that the course sets after its lesson.
    pub fn is_task(&self) -> bool {
        self.lesson_name().is_some_and(|name| TASKS.contains(&name))
    }
}

fn entry<'a>(page: Page, target: Target<'a>, name: &str, about: &str) -> Entry<'a> {
    let (name, about) = (name.to_owned(), about.to_owned());
    Entry { page, heading: "", target, name, about, status: None, lesson: None }
}

fn status(context: &Context<'_>, name: &str) -> LessonStatus {
    let mut listed = context.home_entries.iter();
    let listed = listed.find(|entry| entry.room == EntryKind::Lesson && entry.name == name);
    listed.map_or(LessonStatus::Open, LessonStatus::from_entry)
}

/// Lists the user's progress in each lesson of the course.
pub(super) fn course_progress(context: &Context<'_>) -> impl Iterator<Item = LessonStatus> {
    LESSONS[..COURSE].iter().map(|(name, _)| status(context, name))
}

/// Says how many questions are due, if any are.
pub(super) fn due_review<'a>(context: &Context<'a>) -> Option<&'a str> {
    let mut lessons = context.home_entries.iter().filter(|it| it.room == EntryKind::Lesson);
    lessons.find(|it| it.name == builtin_content::REVIEW_ENTRY).map(|it| it.line.as_str())
}

/// Says where the user is in the course.
fn course_note(context: &Context<'_>) -> String {
    if status(context, EXAM) == LessonStatus::Done {
        return "complete: the exam is passed".to_owned();
    }
    if context.short_path == LessonStatus::Started {
        return "resume: the 30-minute path".to_owned();
    }
    let progress: Vec<LessonStatus> = course_progress(context).collect();
    match progress.iter().position(|it| it.is_unfinished()) {
        Some(index) if index > 0 || progress[0] != LessonStatus::Next => {
            let verb = match progress[index] {
                LessonStatus::Started => "resume",
                LessonStatus::Failed => "retry",
                _ => "next",
            };
            let title = builtin::field(LESSONS[index].1, "title").unwrap_or_default();
            format!("{verb}: {} {title}", index + 1)
        }
        _ if progress.iter().any(|it| *it != LessonStatus::Done) => {
            format!("{COURSE} lessons, or a 30-minute path")
        }
        _ => "next: the final exam".to_owned(),
    }
}

fn practice_note(context: &Context<'_>) -> String {
    let (cases, briefs) = (context.practice.cases, context.practice.briefs.len());
    if cases + briefs == 0 {
        return "be on call, or design a system".to_owned();
    }
    format!("{} played, {} passed", english::count(cases, "case"), english::count(briefs, "brief"))
}

/// Lists the entries of the top page.
pub(super) fn top<'a>(context: &Context<'a>) -> Vec<Entry<'a>> {
    let resume = match all_choices(context)[0] {
        choice @ Choice::Return(FIRST_RUN) => {
            entry(Page::Top, Target::Choice(choice), "Resume", "the lab")
        }
        choice @ Choice::Return(name) => entry(Page::Top, Target::Choice(choice), "Resume", name),
        choice => entry(Page::Hidden, Target::Choice(choice), "", ""),
    };
    let list = |page, name, about: &str| entry(Page::Top, Target::Page(page), name, about);
    let outages = format!("Facebook 2021, and {} more", incidents::INCIDENTS.len() - 1);
    vec![
        resume,
        entry(Page::Top, Target::Choice(Choice::FirstRun), "Lab", "a live cluster to break"),
        list(Page::Course, "Course", &course_note(context)),
        list(Page::Outages, "Real outages", &outages),
        list(Page::Practice, "Practice", &practice_note(context)),
        list(Page::Teach, "Teach", "talks and textbook moments"),
        list(Page::Reference, "Reference", "failure classes, protocols, terms"),
    ]
}

/// Lists the entries of all pages. The selection is an index into this list, so those that come and
/// go are last.
pub(in crate::tui) fn entries<'a>(context: &Context<'a>) -> Vec<Entry<'a>> {
    let mut listed: Vec<Entry<'a>> = context.home_entries.iter().map(listed_entry).collect();
    listed.order_by_key(|entry| {
        let is_review = entry.page == Page::Course && entry.status.is_none();
        let is_optional = matches!(entry.page, Page::Exercises(_)) && !entry.is_task();
        (entry.page == Page::Files, is_review, is_optional)
    });
    let end = entry(Page::Teach, Target::EndTalk, "End the talk", "Closes the talk and its run.");
    (top(context).into_iter().chain(outages()).chain(practice(context)).chain(teach()))
        .chain(reference())
        .chain(glossary_entries())
        .chain([short_path_entry(context)])
        .chain(listed)
        .chain(context.presenter.map(|_| end))
        .collect()
}

fn short_path_entry<'a>(context: &Context<'a>) -> Entry<'a> {
    let name = format!("   {}", short_path::TITLE);
    let about = format!("Lesson 1, the nine failure classes, and Facebook 2021. {PATH_LEADS_ON}");
    let status = Some(context.short_path);
    Entry { status, ..entry(Page::Course, Target::ShortPath, &name, &about) }
}

fn listed_entry(listed: &HomeEntry) -> Entry<'_> {
    let (HomeEntry { name, line, .. }, target) = (listed, Target::Choice(Choice::Listed(listed)));
    let file = |heading| Entry { heading, ..entry(Page::Files, target, file_stem(name), line) };
    match listed.room {
        EntryKind::Replay => file("Saved runs"),
        EntryKind::Lesson if name == builtin_content::REVIEW_ENTRY => {
            let about = "One new question on each lesson that is due, mistakes first.";
            entry(Page::Course, target, &format!("   Review: {line}"), about)
        }
        EntryKind::Lesson => lesson(listed, target).unwrap_or_else(|| file("Your lessons")),
        EntryKind::Scenario => match name_lookup::protocol(listed.protocol) {
            Err(_) => file("Your scenarios"),
            Ok(protocol) if builtin::clusters().any(|known| known.name == protocol.name) => Entry {
                heading: protocol.display_name(),
                ..entry(Page::Scenarios, target, name, line)
            },
            Ok(_) => entry(Page::ServiceGraphs, target, name, line),
        },
    }
}

/// Returns the entry of a built-in lesson, an exercise or the exam, and `None` for any other.
fn lesson<'a>(listed: &HomeEntry, target: Target<'a>) -> Option<Entry<'a>> {
    let index = LESSONS.iter().position(|(name, _)| *name == listed.name)?;
    let title = builtin::field(LESSONS[index].1, "title")?;
    let (page, name) = match lessons::lesson_with_exercise(&listed.name) {
        _ if index < COURSE => (Page::Course, format!("{:>2} {title}", index + 1)),
        Some(lesson) => (Page::Exercises(lesson), title.to_owned()),
        None => (Page::Course, format!("   {title}")),
    };
    let (status, lesson) =
        (Some(LessonStatus::from_entry(listed)), (index < COURSE).then_some(index));
    Some(Entry { status, lesson, ..entry(page, target, &name, &listed.line) })
}

fn outages<'a>() -> impl Iterator<Item = Entry<'a>> {
    incidents::INCIDENTS.iter().filter_map(|(name, text)| {
        let (title, about) =
            (builtin_content::incident_title(name), builtin::field(text, "summary")?);
        Some(entry(Page::Outages, Target::Incident(name), &title, about))
    })
}

fn practice<'a>(context: &Context<'a>) -> Vec<Entry<'a>> {
    let on_call = "You are paged. Read the dashboard, probe the nodes, name the failure class and \
        restore service.";
    let design = "Choose a protocol, replicas and mechanisms for one of these briefs. The simulator \
        then attacks your design.";
    let brief = |(index, brief): (usize, &'static design::Brief)| {
        let name = if index == 0 { "  tutorial".to_owned() } else { format!("  brief {index}") };
        let status = context.practice.briefs.contains(&&*brief.name).then_some(LessonStatus::Done);
        let target = Target::Design(Some(index));
        Entry {
            status,
            ..entry(Page::Practice, target, &name, &english::capitalised(&brief.title))
        }
    };
    let guided = "A case in which a guide says what to do next. It is not marked.";
    let guided = Entry {
        status: Some(status(context, GUIDED_CASE)).filter(|status| *status == LessonStatus::Done),
        ..entry(Page::Practice, Target::GuidedCase, "  with a guide", guided)
    };
    let first = [
        entry(Page::Practice, Target::OnCall, "On call", on_call),
        guided,
        entry(Page::Practice, Target::Design(None), "Design", design),
    ];
    first.into_iter().chain(design::all().iter().enumerate().map(brief)).collect()
}

fn teach<'a>() -> impl Iterator<Item = Entry<'a>> {
    let talks = TALKS.iter().filter_map(|(name, text)| {
        let [title, goal] = ["title", "goal"].map(|field| builtin::field(text, field));
        Some(entry(Page::Teach, Target::Talk(name), title?, &format!("A talk. {}", goal?)))
    });
    let about = format!("{} famous runs from the papers, one message at a time.", MOMENTS.len());
    let list = entry(Page::Teach, Target::Page(Page::Moments), "Textbook moments", &about);
    let moments = MOMENTS.iter().filter_map(|(name, text)| {
        let (title, protocol) = builtin::heading(text)?;
        Some(entry(Page::Moments, Target::Moment(name), protocol.display_name(), title))
    });
    talks.chain([list]).chain(moments)
}

fn reference<'a>() -> impl Iterator<Item = Entry<'a>> {
    let (board, list) = (Target::Action, Target::Page);
    let items = [
        (
            board(Action::Taxonomy),
            "Failure classes",
            "The nine classes, and how to recognise each.",
        ),
        (board(Action::Table), "Tolerance", "Which protocol tolerates which class."),
        (
            board(Action::Remedies),
            "Mechanism effects",
            "Which mechanism helps against which class.",
        ),
        (board(Action::Lattice), "Lattice", "Which class can simulate which."),
        (list(Page::Glossary), "Glossary", "Each term, with a lesson or a run that shows it."),
        (list(Page::Protocols), "Protocols", "A cluster of each protocol, to break in the lab."),
        (list(Page::Scenarios), "Scenarios", "Prepared runs, in which the faults are scripted."),
        (list(Page::ServiceGraphs), "Service graphs", "Services with pools, retries and caches."),
        (list(Page::Files), "Your files", "Your saved runs, scenarios and lessons."),
    ];
    let protocols = builtin::clusters().map(|it| {
        let model = Tour::find(it.name).map(Tour::failure_model).unwrap_or_default();
        let about = format!("{}. {model}", english::capitalised(it.title));
        entry(Page::Protocols, Target::Protocol(it.name), it.display_name(), &about)
    });
    let items = items.map(|(target, name, about)| entry(Page::Reference, target, name, about));
    items.into_iter().chain(protocols)
}

fn glossary_entries<'a>() -> impl Iterator<Item = Entry<'a>> {
    let sections = glossary::sections().iter();
    let terms = sections.flat_map(|section| section.terms.iter().map(move |term| (section, term)));
    terms.enumerate().map(|(index, (section, term))| {
        let example = builtin_content::example_label(&term.see);
        let about = format!("{} See {example}.", term.definition);
        let target = Target::Action(Action::Term(index));
        Entry { heading: &section.title, ..entry(Page::Glossary, target, &term.name, &about) }
    })
}
