//! Builds the entries of the home screen: those of its top page, and of the lists that they open.
//!
//! The entries of all pages form one list, and each names the `Page` that shows it. A `HomeEntry`
//! is what the program's front end has listed: a lesson, a scenario or a saved run. It becomes an
//! `Entry` like the built-in ones. The *short path* is the 30-minute introduction to the course.
//!
//! A *brief* is an exercise in which the user designs a system, and a *case* is one in which the
//! user is on call and diagnoses a failure.

use faultlab_analysis::narration::lab_experiments::ProtocolExperiments;
use faultlab_assets::{MOMENTS, TALKS};
use faultlab_course::design;
use faultlab_course::lessons::{self, TASKS, glossary, short_path};
use faultlab_lab::parse::name_lookup;
use faultlab_lab::scenario::builtin;
use faultlab_lessons::{COURSE as LESSON_COUNT, EXAM, GUIDED_CASE, LESSONS};
use faultlab_support::english;

use super::{Choice, all_choices, file_stem};
use crate::tui::input::command::Command;
use crate::tui::screen::startup_options::{EntryKind, FIRST_RUN, HomeEntry, LessonStatus};
use crate::tui::screen::{Context, builtin_content};

/// The number of entries on the top page: Resume, and the six that are always shown.
pub(super) const TOP_ENTRIES: usize = 7;

pub(super) const SHORT_PATH_INSTRUCTION: &str =
    "Enter leads through them, and then into the rest of the course.";

/// A page of the home screen: the top page or one of its lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::tui) enum Page {
    Top,
    /// No page. Resume is here while nothing is open, so that the other entries keep their indices.
    Hidden,
    Course,
    /// The exercises of the lesson with this index, which are shown beside it.
    Exercises(usize),
    Outages,
    Practice,
    Teach,
    /// The textbook moments, which are famous runs from the papers.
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
    Command(Command),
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
    /// The design brief with this index, or the list of briefs.
    Design(Option<usize>),
}

/// One selectable row of the home screen.
pub(in crate::tui) struct Entry<'a> {
    pub page: Page,
    /// The title of its group in a long list.
    pub heading: &'static str,
    pub target: Target<'a>,
    pub name: String,
    pub description: String,
    /// The user's progress, if it is a built-in lesson or a brief.
    pub status: Option<LessonStatus>,
    /// Its index in the course, if it is one of its lessons.
    pub lesson: Option<usize>,
}

impl<'a> Entry<'a> {
    fn new(page: Page, target: Target<'a>, name: &str, about: &str) -> Entry<'a> {
        Entry {
            page,
            heading: "",
            target,
            name: name.to_owned(),
            description: about.to_owned(),
            status: None,
            lesson: None,
        }
    }

    /// Returns the name of the lesson, exercise or exam that the entry lists, if it lists one.
    pub(crate) fn lesson_name(&self) -> Option<&str> {
        match self.target {
            Target::Choice(Choice::Listed(listed)) if listed.is_lesson() => Some(&listed.name),
            _ => None,
        }
    }

    /// Returns whether this is the exercise that the course sets after its lesson.
    pub(crate) fn is_task(&self) -> bool {
        self.lesson_name().is_some_and(|name| TASKS.contains(&name))
    }
}

/// Lists the entries of all pages. Entries that can appear or disappear are last, because the
/// selection is an index into this list, and would otherwise move to another entry.
pub(in crate::tui) fn entries<'a>(context: &Context<'a>) -> Vec<Entry<'a>> {
    let mut entries = top(context);
    entries.extend(outages());
    entries.extend(practice(context));
    entries.extend(teach());
    entries.extend(reference());
    entries.extend(protocols());
    entries.extend(glossary_entries());
    entries.push(short_path_entry(context));
    entries.extend(listed_entries(context));
    if context.is_presenting() {
        let about = "Closes the talk and its run.";
        entries.push(Entry::new(Page::Teach, Target::EndTalk, "End the talk", about));
    }
    entries
}

/// Lists the entries of the top page.
pub(super) fn top<'a>(context: &Context<'a>) -> Vec<Entry<'a>> {
    let list = |page, name, about: &str| Entry::new(Page::Top, Target::Page(page), name, about);
    let outages = format!("Facebook 2021, and {} more", faultlab_assets::INCIDENTS.len() - 1);
    vec![
        resume_entry(context),
        Entry::new(Page::Top, Target::Choice(Choice::FirstRun), "Lab", "a live cluster to break"),
        list(Page::Course, "Course", &course_note(context)),
        list(Page::Outages, "Real outages", &outages),
        list(Page::Practice, "Practice", &practice_note(context)),
        list(Page::Teach, "Teach", "talks and textbook moments"),
        list(Page::Reference, "Reference", "failure classes, protocols, terms"),
    ]
}

/// Returns the entry that goes back to whatever is open. It is hidden if nothing is.
fn resume_entry<'a>(context: &Context<'a>) -> Entry<'a> {
    let first_choice = all_choices(context)[0];
    let target = Target::Choice(first_choice);
    match first_choice {
        Choice::Return(FIRST_RUN) => Entry::new(Page::Top, target, "Resume", "the lab"),
        Choice::Return(name) => Entry::new(Page::Top, target, "Resume", name),
        Choice::FirstRun | Choice::Listed(_) => Entry::new(Page::Hidden, target, "", ""),
    }
}

/// Says where the user is in the course.
fn course_note(context: &Context<'_>) -> String {
    if lesson_status(context, EXAM) == LessonStatus::Done {
        return "complete: the exam is passed".to_owned();
    }
    if super::of(context).short_path == LessonStatus::Started {
        return "resume: the 30-minute path".to_owned();
    }

    let progress: Vec<LessonStatus> = course_progress(context).collect();
    // The first lesson has the status `Next` until the user starts it.
    let has_begun = progress[0] != LessonStatus::Next;
    if has_begun && let Some(index) = progress.iter().position(|status| status.is_unfinished()) {
        let verb = match progress[index] {
            LessonStatus::Started => "resume",
            LessonStatus::Failed => "retry",
            _ => "next",
        };
        let title = lesson_title(index).unwrap_or_default();
        return format!("{verb}: {} {title}", index + 1);
    }
    if progress.iter().all(|status| *status == LessonStatus::Done) {
        return "next: the final exam".to_owned();
    }
    format!("{LESSON_COUNT} lessons, or a 30-minute path")
}

fn practice_note(context: &Context<'_>) -> String {
    let cases = super::of(context).practice.cases;
    let briefs = super::of(context).practice.briefs.len();
    if cases + briefs == 0 {
        return "be on call, or design a system".to_owned();
    }
    format!("{} played, {} passed", english::count(cases, "case"), english::count(briefs, "brief"))
}

/// Lists the user's progress in each lesson of the course.
pub(super) fn course_progress(context: &Context<'_>) -> impl Iterator<Item = LessonStatus> {
    LESSONS[..LESSON_COUNT].iter().map(|(name, _)| lesson_status(context, name))
}

/// Says how many questions are due for review, if any are.
pub(super) fn due_review<'a>(context: &Context<'a>) -> Option<&'a str> {
    let review = find_listed_lesson(context, builtin_content::REVIEW_ENTRY)?;
    Some(&review.description)
}

fn lesson_status(context: &Context<'_>, name: &str) -> LessonStatus {
    find_listed_lesson(context, name)
        .map_or(LessonStatus::NotStarted, |entry| entry.status.unwrap_or_default())
}

fn find_listed_lesson<'a>(context: &Context<'a>, name: &str) -> Option<&'a HomeEntry> {
    super::listed(context).iter().find(|listed| listed.is_lesson() && listed.name == name)
}

/// Returns the title of the lesson, exercise or exam with this index in `LESSONS`.
fn lesson_title(index: usize) -> Option<&'static str> {
    let (_, source) = LESSONS[index];
    builtin::field(source, "title")
}

fn outages<'a>() -> impl Iterator<Item = Entry<'a>> {
    faultlab_assets::INCIDENTS.iter().filter_map(|(name, source)| {
        let title = builtin_content::incident_title(name);
        let summary = builtin::field(source, "summary")?;
        Some(Entry::new(Page::Outages, Target::Incident(name), &title, summary))
    })
}

/// Lists the practice page. Leading spaces in a name nest the entry under the one above it.
fn practice<'a>(context: &Context<'a>) -> Vec<Entry<'a>> {
    let about = "You are paged. Read the dashboard, probe the nodes, name the failure class and \
        restore service.";
    let on_call = Entry::new(Page::Practice, Target::OnCall, "On call", about);

    let about = "A case in which a guide says what to do next. It is not marked.";
    let mut guided_case = Entry::new(Page::Practice, Target::GuidedCase, "  with a guide", about);
    if lesson_status(context, GUIDED_CASE) == LessonStatus::Done {
        guided_case.status = Some(LessonStatus::Done);
    }

    let about = "Choose a protocol, replicas and mechanisms for one of these briefs. The simulator \
        then attacks your design.";
    let all_briefs = Entry::new(Page::Practice, Target::Design(None), "Design", about);

    let mut entries = vec![on_call, guided_case, all_briefs];
    for (index, brief) in design::all().iter().enumerate() {
        entries.push(brief_entry(context, index, brief));
    }
    entries
}

fn brief_entry<'a>(
    context: &Context<'a>,
    index: usize,
    brief: &'static design::Brief,
) -> Entry<'a> {
    let name = if index == 0 { "  tutorial".to_owned() } else { format!("  brief {index}") };
    let about = english::capitalised(&brief.title);
    let is_passed = super::of(context).practice.briefs.contains(&&*brief.name);
    Entry {
        status: is_passed.then_some(LessonStatus::Done),
        ..Entry::new(Page::Practice, Target::Design(Some(index)), &name, &about)
    }
}

/// Lists the talks, and the textbook moments with the entry that opens their list.
fn teach<'a>() -> impl Iterator<Item = Entry<'a>> {
    let talks = TALKS.iter().filter_map(|(name, source)| {
        let title = builtin::field(source, "title")?;
        let goal = builtin::field(source, "goal")?;
        Some(Entry::new(Page::Teach, Target::Talk(name), title, &format!("A talk. {goal}")))
    });

    let about = format!("{} famous runs from the papers, one message at a time.", MOMENTS.len());
    let list = Entry::new(Page::Teach, Target::Page(Page::Moments), "Textbook moments", &about);
    let moments = MOMENTS.iter().filter_map(|(name, source)| {
        let (title, protocol) = builtin::heading(source)?;
        Some(Entry::new(Page::Moments, Target::Moment(name), protocol.display_name, title))
    });
    talks.chain([list]).chain(moments)
}

fn reference<'a>() -> Vec<Entry<'a>> {
    let screen =
        |action, name, about| Entry::new(Page::Reference, Target::Command(action), name, about);
    let list = |page, name, about| Entry::new(Page::Reference, Target::Page(page), name, about);
    vec![
        screen(
            Command::Taxonomy,
            "Failure classes",
            "The nine classes, and how to recognise each.",
        ),
        screen(Command::Table, "Tolerance", "Which protocol tolerates which class."),
        screen(
            Command::Remedies,
            "Mechanism effects",
            "Which mechanism helps against which class.",
        ),
        screen(Command::Lattice, "Lattice", "Which class can simulate which."),
        list(Page::Glossary, "Glossary", "Each term, with a lesson or a run that shows it."),
        list(Page::Protocols, "Protocols", "A cluster of each protocol, to break in the lab."),
        list(Page::Scenarios, "Scenarios", "Prepared runs, in which the faults are scripted."),
        list(Page::ServiceGraphs, "Service graphs", "Services with pools, retries and caches."),
        list(Page::Files, "Your files", "Your saved runs, scenarios and lessons."),
    ]
}

fn protocols<'a>() -> impl Iterator<Item = Entry<'a>> {
    builtin::clusters().map(|protocol| {
        let failure_model = ProtocolExperiments::find(protocol.name)
            .map_or_default(ProtocolExperiments::failure_model);
        let about = format!("{}. {failure_model}", english::capitalised(protocol.title));
        Entry::new(Page::Protocols, Target::Protocol(protocol.name), protocol.display_name, &about)
    })
}

fn glossary_entries<'a>() -> Vec<Entry<'a>> {
    let mut entries = Vec::new();
    for section in glossary::sections() {
        for term in &section.terms {
            let example = builtin_content::example_label(&term.see);
            let about = format!("{} See {example}.", term.definition);
            let term_index = entries.len();
            let target = Target::Command(Command::Term(term_index));
            let entry = Entry::new(Page::Glossary, target, &term.name, &about);
            entries.push(Entry { heading: &section.title, ..entry });
        }
    }
    entries
}

fn short_path_entry<'a>(context: &Context<'a>) -> Entry<'a> {
    let name = format!("   {}", short_path::TITLE);
    let about =
        format!("Lesson 1, the nine failure classes, and Facebook 2021. {SHORT_PATH_INSTRUCTION}");
    let status = Some(super::of(context).short_path);
    Entry { status, ..Entry::new(Page::Course, Target::ShortPath, &name, &about) }
}

/// Lists the lessons, scenarios and saved runs. The optional exercises, the review and the user's
/// files come last, in that order.
fn listed_entries<'a>(context: &Context<'a>) -> Vec<Entry<'a>> {
    let mut entries: Vec<Entry<'a>> = super::listed(context).iter().map(listed_entry).collect();
    entries.sort_by_key(|entry| {
        // The review is the only entry of the course's page that has no progress status.
        let is_review = entry.page == Page::Course && entry.status.is_none();
        let is_optional = matches!(entry.page, Page::Exercises(_)) && !entry.is_task();
        // `false` sorts first, and the first field takes precedence.
        (entry.page == Page::Files, is_review, is_optional)
    });
    entries
}

/// Assigns a lesson, scenario or saved run to its page.
fn listed_entry(listed: &HomeEntry) -> Entry<'_> {
    let HomeEntry { kind, name, description, .. } = listed;
    let target = Target::Choice(Choice::Listed(listed));
    let user_file = |heading| Entry {
        heading,
        ..Entry::new(Page::Files, target, file_stem(name), description)
    };
    match kind {
        EntryKind::Replay => user_file("Saved runs"),
        EntryKind::Lesson if name == builtin_content::REVIEW_ENTRY => {
            let about = "One new question on each lesson that is due, mistakes first.";
            Entry::new(Page::Course, target, &format!("   Review: {description}"), about)
        }
        EntryKind::Lesson => {
            builtin_lesson_entry(listed, target).unwrap_or_else(|| user_file("Your lessons"))
        }
        // A scenario with no known protocol counts as the user's own. Any other is either a cluster
        // of one protocol or a graph of services.
        EntryKind::Scenario => {
            match listed.protocol.and_then(|name| name_lookup::protocol(name).ok()) {
                None => user_file("Your scenarios"),
                Some(protocol) if builtin::clusters().any(|known| known.name == protocol.name) => {
                    Entry {
                        heading: protocol.display_name,
                        ..Entry::new(Page::Scenarios, target, name, description)
                    }
                }
                Some(_) => Entry::new(Page::ServiceGraphs, target, name, description),
            }
        }
    }
}

/// Returns the entry of a built-in lesson, an exercise or the exam, and `None` for any other.
fn builtin_lesson_entry<'a>(listed: &HomeEntry, target: Target<'a>) -> Option<Entry<'a>> {
    let index = LESSONS.iter().position(|(name, _)| *name == listed.name)?;
    let title = lesson_title(index)?;

    // `LESSONS` begins with the lessons of the course.
    let is_in_course = index < LESSON_COUNT;
    let (page, name) = if is_in_course {
        (Page::Course, format!("{:>2} {title}", index + 1))
    } else if let Some(lesson) = lessons::lesson_with_exercise(&listed.name) {
        (Page::Exercises(lesson), title.to_owned())
    } else {
        (Page::Course, format!("   {title}"))
    };
    Some(Entry {
        status: Some(listed.status.unwrap_or_default()),
        lesson: is_in_course.then_some(index),
        ..Entry::new(page, target, &name, &listed.description)
    })
}
