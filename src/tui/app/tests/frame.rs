//! Checks that the drawn screens agree with the assessment and with the raw trace.

use std::collections::BTreeSet;

use faultlab_lab::assessment::{Assessment, State as RunState};
use faultlab_sim::{Instant, ProcessState};
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

use super::Contradictions;
use super::witness::{Fate, Witness};
use crate::tui::app::draw;
use crate::tui::screen::State;
use crate::tui::widgets::assessment_text as text;
use crate::tui::widgets::big_text::{Size, big};

/// The text of a screen.
pub(crate) struct Frame(Vec<String>);

impl Frame {
    pub(crate) fn of(state: &State, (width, height): (u16, u16)) -> Frame {
        let mut buffer = Buffer::empty(Rect::new(0, 0, width, height));
        draw::draw(state, buffer.area, &mut buffer);
        let rows = buffer.content.chunks(usize::from(width));
        Frame(rows.map(|row| row.iter().map(Cell::symbol).collect()).collect())
    }

    pub(crate) fn text(&self) -> String {
        self.0.join("\n")
    }

    fn has(&self, text: &str) -> bool {
        self.0.iter().any(|row| row.contains(text))
    }

    fn has_headline(&self, word: &str) -> bool {
        let is_drawn = |size| big(word, size).iter().all(|row| self.has(&format!(" {row}")));
        [Size::Small, Size::Tall].into_iter().any(is_drawn)
            || self.0[1].starts_with(&format!(" {word}  "))
    }

    /// Lists the numbers that stand directly before `words`.
    fn numbers_before(&self, words: &str) -> Vec<usize> {
        let before =
            self.0.iter().flat_map(|row| row.match_indices(words).map(|(at, _)| &row[..at]));
        before.filter_map(|text| text.rsplit(' ').next()?.replace(',', "").parse().ok()).collect()
    }

    /// Returns the rows of the faults, the errors and the failures, in lower case.
    fn lanes(&self) -> Option<[String; 3]> {
        let find = |title| self.0.iter().rposition(|row| row.starts_with(title));
        let starts = [find(" FAULT ")?, find(" ERROR ")?, find(" FAILURE ")?];
        Some(starts.map(|y| {
            let below = self.0[y + 1..].iter().take_while(|row| row.starts_with("    "));
            below.fold(self.0[y].clone(), |all, row| all + "\n" + row).to_lowercase()
        }))
    }

    pub(crate) fn check_overview(
        &self,
        run: &Assessment<'_>,
        seen: &Witness,
        found: &mut Contradictions,
    ) {
        let Some([faults, errors, failures]) = self.lanes() else {
            return found.unless(false, "the lanes are drawn");
        };
        let is_merged = faults.contains(&format!("{} faults", run.faults.len()));
        let has_lane = |id| is_merged || faults.contains(&format!(" f{id} "));
        found.unless((1..=run.faults.len()).all(has_lane), "each fault is drawn or counted");
        let names = run.error_lanes().into_iter().map(|lane| text::error(run, &lane.subject).name);
        let names: BTreeSet<String> = names.collect();
        let hidden = names.iter().filter(|name| !errors.contains(&name.to_lowercase())).count();
        let counts =
            errors.split(" +").filter_map(|rest| rest.split(' ').next()?.parse::<usize>().ok());
        found.unless(hidden <= counts.sum(), "each error is named or counted");
        // Only the current fault is sure to have its first error named, and so drawn thick.
        let cells = if run.faults.len() > 1 { "━─◄" } else { "━◄" };
        let first_bar = |rows: &str| {
            rows.lines().filter_map(|row| row.chars().position(|cell| cells.contains(cell))).min()
        };
        found.unless(
            first_bar(&failures)
                .is_none_or(|failure| first_bar(&errors).is_some_and(|error| error <= failure)),
            "no failure is drawn before the first error",
        );
        let has_error = run.faults.iter().any(|fault| fault.activated.is_some());
        found.unless(
            !has_error || !errors.contains(" none "),
            "a fault that has acted has an error",
        );
        let is_harmless = failures.contains(" none ");
        found.unless(run.failure().is_none() || !is_harmless, "the failure is drawn");
        found.unless(is_harmless != failures.contains('━'), "a failure has a bar");
        for (fate, labels) in [
            (Fate::Failed, &[": timed out", ": rejected", ": failed"][..]),
            (Fate::Slow, &[": slow"]),
        ] {
            let real = seen.count(Instant::ZERO, fate);
            let Some(row) = failures.lines().find(|row| labels.iter().any(|it| row.contains(it)))
            else {
                let is_listed = labels.iter().any(|it| failures.contains(&it[1..]));
                found.unless(
                    real == 0 || is_listed || failures.contains(" +"),
                    "no lane is dropped silently",
                );
                continue;
            };
            let drawn = row
                .split(' ')
                .filter(|word| !word.starts_with('+'))
                .find_map(|word| word.replace(',', "").parse().ok());
            let waiting = if fate == Fate::Slow { seen.overdue() } else { 0 };
            found.unless(
                [Some(real), Some(real + waiting)].contains(&drawn),
                "a lane counts its requests",
            );
        }
        found.unless(!self.has("…"), "no text is cut");
        self.check_numbers(seen, found);
    }

    pub(crate) fn check_headline(&self, run: &Assessment<'_>, found: &mut Contradictions) {
        let words = [
            ("HEALTHY", RunState::Healthy),
            ("TOLERATED", RunState::Tolerated),
            ("LATENT", RunState::Latent),
            ("FAILOVER", RunState::Failover),
            ("RECOVERED", RunState::Recovered),
            ("NO QUORUM", RunState::NoQuorum),
            ("NO LEADER", RunState::NoLeader),
        ];
        for (word, state) in words {
            let is_shown = self.has_headline(word)
                || state == RunState::Tolerated && self.has_headline("UNHARMED");
            found.unless(is_shown == (run.state == state), "the headline is the state");
        }
    }

    fn check_numbers(&self, seen: &Witness, found: &mut Contradictions) {
        let crashed = seen.stopped.values().filter(|it| **it == ProcessState::Down).count();
        let numbers =
            [(" needed", seen.quorum().map(|(_, needed)| needed)), (" crashed", Some(crashed))];
        for (words, real) in numbers {
            let is_right =
                self.numbers_before(words).iter().all(|it| real.is_none_or(|real| *it == real));
            found.unless(is_right, "each number is that of the trace");
        }
        if let Some((_, needed)) = seen.quorum().filter(|_| self.0[0].contains("quorum ")) {
            let is_store =
                self.0[0].matches("uorum ").count() < 2 && seen.protocol == "quorum-store";
            found.unless(is_store || self.has(&format!("quorum {needed}")), "the quorum is drawn");
        }
        let is_blamed = seen.latest_fault().is_some_and(|fault| fault.is_blamed);
        let is_denied = self.has("no other node") || self.has("No other node");
        found.unless(!(is_blamed && is_denied), "a suspicion is not denied");
    }

    /// Checks the details view.
    pub(crate) fn check_details(&self, run: &Assessment<'_>, found: &mut Contradictions) {
        let failure = run.failure_lanes().into_iter().next();
        let row = self.0.iter().find(|row| row.contains("FAILURE "));
        found.unless(
            row.is_some_and(|it| it.contains('━') == failure.is_some()),
            "the details have the lanes",
        );
        let is_cut = |row: &String| row.match_indices('…').any(|(at, _)| !row[..at].ends_with(' '));
        found.unless(!self.0.iter().any(is_cut), "no text of the details is cut");
    }

    /// Checks the explanation panel.
    pub(crate) fn check_why(&self, run: &Assessment<'_>, found: &mut Contradictions) {
        let failure = run.failure().map_or("none", |failure| text::class_title(failure.class()));
        let heading = self.0.iter().find(|row| row.contains(&format!("FAILURE   {failure}")));
        found.unless(heading.is_some(), "the explanation names the failure");
        let is_over = run.failure().is_some_and(|failure| failure.is_over);
        let says_over = heading.is_some_and(|row| row.contains("now over"));
        found
            .unless(heading.is_none() || says_over == is_over, "the explanation says what is over");
    }
}
