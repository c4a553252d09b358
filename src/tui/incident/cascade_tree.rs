//! Draws an incident's cascade as a tree, with each step's failure class and role.
//!
//! ```text
//!   A command cuts the backbone          configuration  fault
//!   ├ Edge sites reach no data centre    partition      error
//!   │ ╰ Users get no response            omission       failure
//! ► ╰ Engineers' tools are down too      correlated     error
//! ```

use faultlab_lab::incidents::{Branch, BranchKind, IncidentRun, Role};
use faultlab_support::english;
use unicode_width::UnicodeWidthStr;

use super::failure_cascade::role_style;
use super::screen_layout::section_heading;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::styled_row::{Row, padded};
use crate::tui::widgets::theme::{StyleRole, Theme};

const ROLE_WIDTH: usize = Role::LatentFault.title().len();
const GAP: usize = 2;
/// A step's text wraps to no fewer columns than this, however deep the step is.
const TEXT_WIDTH_MIN: usize = 12;
/// The most columns that the lines of a shallow tree take.
const SHALLOW_COLUMNS_MAX: usize = 12;

/// What is drawn to the left of the tree.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Margin {
    /// An arrow at the step that the story is telling, if any.
    Pointer(Option<usize>),
    /// Each step's time, if there is room. A step without a source is then marked as inferred.
    Times,
}

/// The ways to fit the tree into its columns, widest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd)]
enum Fit {
    FullTexts,
    ShortTexts,
    WithoutTimes,
    /// Like `WithoutTimes`, but a step's only effect is not indented.
    StraightChains,
}

/// One step in the tree.
struct Line {
    step: usize,
    is_reference: bool,
    /// The tree's lines before the text, and before any further rows of it.
    prefix: String,
    continuation: String,
}

/// The layout of a run's tree. Its columns allow for the steps to come, so that they do not move.
pub(super) struct CascadeTree<'a> {
    run: &'a IncidentRun,
    margin: Margin,
    fit: Fit,
    width: u16,
    class_column: usize,
    role_column: usize,
}

impl<'a> CascadeTree<'a> {
    pub(crate) fn new(run: &'a IncidentRun, margin: Margin, width: u16) -> CascadeTree<'a> {
        let steps = steps_of(run);
        let classes = steps.iter().map(|&step| run.incident.step(step).class_title().len());
        let class_width = classes.max().unwrap_or(0) + GAP;
        let last_class_column = usize::from(width).saturating_sub(class_width + ROLE_WIDTH);

        let roots = run.incident.cause_tree(&steps);
        let mut tree = CascadeTree {
            run,
            margin,
            fit: Fit::FullTexts,
            width,
            class_column: 0,
            role_column: 0,
        };
        for fit in [Fit::FullTexts, Fit::ShortTexts, Fit::WithoutTimes, Fit::StraightChains] {
            tree.fit = fit;
            let lines = tree.lines(&roots);
            let widths = lines.iter().map(|line| line.prefix.width() + tree.text(line).width());
            tree.class_column = tree.margin_width() + widths.max().unwrap_or(0) + GAP;
            // A shallow tree that is still too wide reads better with its texts wrapped.
            let is_shallow = lines.iter().all(|line| line.prefix.width() <= SHALLOW_COLUMNS_MAX);
            if tree.class_column <= last_class_column || (fit == Fit::WithoutTimes && is_shallow) {
                break;
            }
        }
        tree.class_column = tree.class_column.min(last_class_column);
        tree.role_column = tree.class_column + class_width;
        tree
    }

    /// Lays out the heading and every step of the run, in at most `height` rows.
    pub(crate) fn whole<'t>(&self, height: usize, theme: &'t Theme) -> Vec<Row<'t>> {
        self.rows(&steps_of(self.run), height, theme)
    }

    /// Lays out the heading and `steps`, in at most `height` rows. If they do not fit, a latent
    /// fault at the top is left out first, and then the ends of the other chains than the newest.
    pub(crate) fn rows<'t>(
        &self,
        steps: &[usize],
        height: usize,
        theme: &'t Theme,
    ) -> Vec<Row<'t>> {
        let incident = self.run.incident;
        let cascade = steps.iter().filter(|&&step| step < incident.cascade.len());
        let Some(&newest) = cascade.clone().next_back() else { return Vec::new() };

        let mut roots = incident.cause_tree(steps);
        loop {
            let lines = self.lines(&roots);
            let mut rows: Vec<_> =
                lines.iter().flat_map(|line| self.line_rows(line, theme)).collect();
            if rows.len() < height || lines.len() == 1 {
                let shown = lines.iter().filter(|line| !line.is_reference).count();
                rows.insert(0, self.heading(cascade.count() - shown, theme));
                rows.truncate(height);
                return rows;
            }
            match &mut roots[..] {
                [top]
                    if incident.step(top.step).role == Some(Role::LatentFault)
                        && top.effects.len() == 1 =>
                {
                    roots = std::mem::take(&mut top.effects);
                }
                _ => leave_one_out(&mut roots, newest),
            }
        }
    }

    fn heading<'t>(&self, left_out: usize, theme: &'t Theme) -> Row<'t> {
        let is_fitted = self.run.incident.facts.iter().any(|fact| fact.fitted);
        let left_out_note = format!("{} not shown", english::count(left_out, "earlier step"));
        let note = if left_out > 0 {
            &left_out_note
        } else if !self.shows_times() {
            "each step hangs from its cause"
        } else if is_fitted {
            "simulated times, fitted to the sources"
        } else {
            "simulated times"
        };
        let title = if self.margin == Margin::Times { "THE CASCADE BY CLASS" } else { "CASCADE" };
        section_heading(title, &[note], theme, self.width)
    }

    fn shows_times(&self) -> bool {
        self.margin == Margin::Times && self.fit < Fit::WithoutTimes
    }

    fn margin_width(&self) -> usize {
        match self.margin {
            Margin::Pointer(_) => 2,
            Margin::Times if self.shows_times() => self.run.incident.time_width() + 1,
            Margin::Times => 0,
        }
    }

    fn text(&self, line: &Line) -> String {
        let step = self.run.incident.step(line.step);
        let text = if self.fit == Fit::FullTexts { &step.says } else { step.short_text() };
        if line.is_reference {
            format!("also causes: {}", step.short_text())
        } else if self.margin == Margin::Times && step.source.is_none() {
            format!("{text} (inferred)")
        } else {
            text.to_owned()
        }
    }

    fn lines(&self, roots: &[Branch]) -> Vec<Line> {
        let mut lines = Vec::new();
        for (index, root) in roots.iter().enumerate() {
            let is_joined = index > 0 && root.kind == BranchKind::JointCause;
            self.add_lines(root, "", if is_joined { "& " } else { "" }, &mut lines);
        }
        lines
    }

    /// Adds a branch, which begins with `guide` (its causes' lines) and then `connector`.
    fn add_lines(&self, branch: &Branch, guide: &str, connector: &str, lines: &mut Vec<Line>) {
        let is_straight = self.fit == Fit::StraightChains && branch.effects.len() == 1;
        let inner_guide = match connector {
            "├ " => format!("{guide}│ "),
            "╰ " => format!("{guide}  "),
            "▼ " if !is_straight => format!("{guide}  "),
            _ => guide.to_owned(),
        };
        let to_effects = if branch.effects.is_empty() { "  " } else { "│ " };
        lines.push(Line {
            step: branch.step,
            is_reference: branch.kind == BranchKind::Reference,
            prefix: format!("{guide}{connector}"),
            continuation: format!("{inner_guide}{to_effects}"),
        });

        for (index, effect) in branch.effects.iter().enumerate() {
            let is_last = index + 1 == branch.effects.len();
            let connector = match (is_straight, is_last) {
                (true, _) => "▼ ",
                (false, true) => "╰ ",
                (false, false) => "├ ",
            };
            self.add_lines(effect, &inner_guide, connector, lines);
        }
    }

    fn line_rows<'t>(&self, line: &Line, theme: &'t Theme) -> Vec<Row<'t>> {
        let step = self.run.incident.step(line.step);
        let (margin, margin_style, text_style) = match self.margin {
            _ if line.is_reference => (String::new(), StyleRole::Muted, StyleRole::Muted),
            Margin::Times if self.shows_times() => {
                (self.run.plain_time(line.step), StyleRole::Muted, StyleRole::Text)
            }
            Margin::Pointer(told) if told == Some(line.step) => {
                ("►".to_owned(), StyleRole::Accent, StyleRole::Title)
            }
            _ => (String::new(), StyleRole::Text, StyleRole::Text),
        };
        let start = |margin: &str, prefix: &str| {
            Row::new(theme)
                .say(margin_style, padded(margin, self.margin_width()))
                .say(StyleRole::Muted, prefix.to_owned())
        };

        let text = self.text(line);
        let room_after = |prefix: &str| {
            let used = self.margin_width() + prefix.width() + GAP;
            self.class_column.saturating_sub(used).max(TEXT_WIDTH_MIN)
        };
        let fits = text.width() <= room_after(&line.prefix);
        let parts = if fits { vec![text] } else { wrapped(&text, room_after(&line.continuation)) };

        let mut rows = Vec::new();
        for part in parts {
            if !rows.is_empty() {
                rows.push(start("", &line.continuation).say(text_style, part));
                continue;
            }
            let mut row = start(&margin, &line.prefix).say(text_style, part);
            if !line.is_reference {
                row.tab(self.class_column);
                row.add(role_style(step), step.class_title());
                row.tab(self.role_column);
                row.add(role_style(step), step.role_title());
            }
            rows.push(row);
        }
        rows
    }
}

fn steps_of(run: &IncidentRun) -> Vec<usize> {
    run.timeline().into_iter().map(|event| event.step).collect()
}

/// Removes the deepest step that has no effects, other than `kept`. If only the chain to `kept` is
/// left, removes its first step.
fn leave_one_out(roots: &mut Vec<Branch>, kept: usize) {
    let Some(path) = deepest_leaf(roots, kept) else {
        *roots = roots.remove(0).effects;
        return;
    };
    let mut siblings = roots;
    for &index in path[1..].iter().rev() {
        siblings = &mut siblings[index].effects;
    }
    siblings.remove(path[0]);
}

/// Returns the indices that lead to the deepest step without effects, innermost first.
fn deepest_leaf(branches: &[Branch], kept: usize) -> Option<Vec<usize>> {
    let paths = branches.iter().enumerate().filter_map(|(index, branch)| {
        let mut path = if branch.effects.is_empty() {
            (branch.step != kept || branch.kind == BranchKind::Reference).then(Vec::new)?
        } else {
            deepest_leaf(&branch.effects, kept)?
        };
        path.push(index);
        Some(path)
    });
    // Of equally deep steps, choose the earliest.
    paths.rev().max_by_key(Vec::len)
}
