//! Reads the headline, the explanation and a comparison off the screen, and holds them to each
//! other.

mod changed_runs;
mod comparisons;
mod explanations;

use std::collections::BTreeSet;

use faultlab_analysis::narration::lab_experiments::ProtocolExperiments;
use faultlab_lab::RunCommand;
use faultlab_support::share;

use super::stage::Screen;
use super::{Run, Tally, default_variants, in_every_protocol};
use crate::tui::app::{input, tick};
use crate::tui::input::Code;
use crate::tui::lab::guidance::NoGuide;
use crate::tui::overview::focus::Narration;
use crate::tui::overview::headline::Headline;

const SMALL: (u16, u16) = (80, 24);
const LARGE: (u16, u16) = (120, 36);

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Lists the nodes, clients and keys that a text names.
fn names(text: &str) -> BTreeSet<String> {
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric());
    let named =
        words.filter(|word| word.starts_with(['n', 'c', 'k']) && word[1..].parse::<u64>().is_ok());
    named.map(str::to_owned).collect()
}

/// Lists the transactions and the instances of agreement that a picture is of.
fn instances(text: &str) -> BTreeSet<String> {
    let text = one_line(text);
    let mut found = BTreeSet::new();
    for title in ["Transaction ", "phases of request ", "at height ", "Order ", "View "] {
        for rest in text.split(title).skip(1) {
            let number: String = rest.chars().take_while(char::is_ascii_digit).collect();
            if !number.is_empty() {
                found.insert(format!("{title}{number}"));
            }
        }
    }
    found
}

/// What the overview has shown between a fault and its verdict.
#[derive(Debug, Default)]
struct Seen {
    steps: Vec<String>,
    instances: BTreeSet<String>,
    conclusion: String,
}

impl Run<'_> {
    fn key(&mut self, code: Code) {
        input(&mut self.state, code);
    }

    fn text(&self, size: (u16, u16)) -> String {
        Screen::of(self, size).text()
    }

    /// Injects the fault of a protocol's second experiment, without the first.
    fn inject_beyond(&mut self, protocol: &str) {
        let fault = ProtocolExperiments::find(protocol).expect("a tour").beyond.fault.clone();
        self.lab().apply(RunCommand::Inject { fault, heal_after: None }, &mut NoGuide);
        self.lab().refresh();
    }

    /// Lets the open explanation or comparison finish, without the search for a fix.
    fn finish(&mut self) {
        self.lab().limits.attribution_events = 0;
        loop {
            tick(&mut self.state, 0, &mut || true);
            let is_analysing = self.is_analysing();
            let lab = self.lab();
            if !(is_analysing || lab.run.jump.is_some() || lab.waits_for_other()) {
                return;
            }
        }
    }

    pub(super) fn ask_why(&mut self) -> String {
        self.press("w");
        self.finish();
        self.text(SMALL)
    }

    fn compare(&mut self) {
        self.press("=");
        self.key(Code::Enter);
        self.finish();
    }

    /// Returns the two columns of a comparison, without the rows that they share.
    fn columns(&self, size: (u16, u16)) -> [String; 2] {
        let half = usize::from(size.0 / 2);
        let mut columns = [String::new(), String::new()];
        for row in self.text(size).lines().skip(1).take(usize::from(size.1) - 4) {
            columns[0].extend(row.chars().take(half - 1).chain(['\n']));
            columns[1].extend(row.chars().skip(half).chain(['\n']));
        }
        columns
    }

    fn see_walkthrough(&mut self) -> Seen {
        let mut seen = Seen::default();
        for _ in 0..200 {
            self.play_frame();
            self.summary(|summary| {
                let shown = Headline::shown(summary);
                seen.instances
                    .extend(summary.diagram.iter().flat_map(|diagram| instances(&diagram.title)));
                if shown.explanation[0].starts_with(&format!("{}. ", seen.steps.len() + 1)) {
                    seen.steps.push(shown.explanation[0].clone());
                }
                if summary.narration.is_some_and(Narration::has_verdict)
                    && shown == Headline::read(summary)
                {
                    seen.conclusion = shown.explanation.join(" ");
                }
            });
            if !seen.conclusion.is_empty() {
                return seen;
            }
        }
        panic!("{}: no verdict after {seen:?}", self.name);
    }

    /// Lists what the explanation has that the walkthrough did not, or lacks.
    fn check_recap(&mut self, seen: &Seen) -> Vec<String> {
        let mut flaws = Vec::new();
        let page = self.ask_why();
        let is_contained = ["CONTAINED", "LIMITED"].iter().any(|label| page.contains(label));
        if is_contained && seen.steps.is_empty() {
            flaws.push(format!("no step shows what has contained it\n{page}"));
        }
        for step in &seen.steps {
            let place = self.sentences().iter().position(|sentence| sentence.text == step);
            while self.selected_sentence() < place {
                self.key(Code::Down);
            }
            let text = self.text(LARGE);
            let rows = text.lines().skip(2).skip_while(|row| !row.trim().is_empty());
            let picture = rows.collect::<Vec<_>>().join("\n");
            let is_grid = self.lab().run.snapshot.nodes.len() > 9 && !picture.contains("──►");
            let is_drawn =
                names(step).is_empty() || is_grid || !names(step).is_disjoint(&names(&picture));
            if !one_line(&page).contains(step)
                || !is_drawn
                || !instances(&picture).is_subset(&seen.instances)
            {
                flaws.push(format!("{step}\n{text}"));
            }
        }
        self.key(Code::Esc);
        flaws
    }

    fn check_comparison(&mut self, seen: &Seen) -> Option<String> {
        self.compare();
        let [own, _] = self.columns(LARGE);
        let caption = one_line(&own.lines().skip(1).take(3).collect::<Vec<_>>().join(" "));
        let told = names(&(seen.steps.join(" ") + &seen.conclusion));
        let is_same = (caption.starts_with("At ") || caption.starts_with("By "))
            && names(&caption).is_subset(&told)
            && instances(&own).is_subset(&seen.instances);
        if is_same { None } else { Some(format!("{seen:?}\n{own}")) }
    }
}

#[test]
#[ignore = "slow"]
fn the_explanation_and_the_comparison_are_about_the_walkthrough() {
    let mut tally = Tally::default();
    let mut flaws = Vec::new();
    let mut told = 0;
    let cases: Vec<_> = (1..).zip(in_every_protocol(&default_variants())).collect();
    for (seed, (name, variant)) in share(cases) {
        let mut run = Run::open(name, seed, &mut tally);
        run.advance(seed % 7 * 111);
        if !run.inject(variant, u16::from(seed % 4 == 0)) {
            continue;
        }
        let seen = run.see_walkthrough();
        let mut found = run.check_recap(&seen);
        if !seen.steps.is_empty() {
            told += 1;
            found.extend(run.check_comparison(&seen));
        }
        flaws.extend(found.iter().map(|flaw| format!("{}: {flaw}", run.name)));
    }
    println!("{} runs, {} refusals, {told} with steps", tally.runs, tally.refused);
    assert!(flaws.is_empty(), "{}", flaws.join("\n"));
    assert!(2 * told > tally.runs, "too few walkthroughs are left to check");
}

#[test]
#[ignore = "slow"]
fn without_steps_all_three_name_the_headlines_key_or_node() {
    let scenarios = [
        r#"Scenario(title: "t", protocol: QuorumStore(read: 1, write: 1), nodes: 3, until: "9s",
            workload: Register(clients: 4, rate_per_second: 60, keys: 6),
            faults: [(id: "f", at: "1s", fault: Partition(kind: Complete, isolate: Node("n2")))])"#,
        r#"Scenario(title: "t", protocol: Swim(suspicion_rounds: 2), nodes: 8, until: "20s",
            faults: [(id: "f", at: "1s", fault: Partition(kind: Complete, isolate: Nodes(["n2", "n4", "n7"])))])"#,
    ];
    let mut tally = Tally::default();
    for (text, seed) in scenarios.into_iter().flat_map(|text| (1..=6).map(move |seed| (text, seed)))
    {
        let mut run = Run::of_text("scheduled", text, seed, &mut tally);
        run.advance(5_000);
        for _ in 0..seed * 7 {
            run.play_frame();
        }
        let headline = run.summary(|summary| Headline::shown(summary).explanation[0].clone());
        let named = names(&headline);
        assert!(!named.is_empty(), "{headline}");
        let page = run.ask_why();
        let explained = run.lab().causes.chains[0].finding.text.clone();
        assert!(named.is_subset(&names(&explained)), "{headline}\n{explained}\n{page}");
        run.key(Code::Esc);
        run.compare();
        let [own, _] = run.columns(LARGE);
        assert_eq!(names(own.lines().nth(2).expect("a headline")), named, "{own}");
    }
}
