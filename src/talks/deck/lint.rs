//! What a slide says that its run does not bear out, and polls that their slides spoil.

use super::Deck;
use super::names::explained;
use crate::lessons::story::markup::{self, Phrase};
use crate::lessons::story::picture::Picture;
use crate::lessons::story::{WORDS_MAX, untrue};
use crate::talks::{Phase, TalkPosition};

fn words(text: &str) -> String {
    let all = text.split(|c: char| !c.is_alphanumeric()).filter(|it| !it.is_empty());
    all.fold(" ".to_owned(), |all, word| all + &word.to_lowercase() + " ")
}

/// Returns whether the claims of an answer hold, unless it makes none.
fn holds(answer: &str, picture: &Picture) -> Option<bool> {
    let claims: Vec<_> = Phrase::of(answer, picture).pointers.into_iter().flatten().collect();
    (!claims.is_empty()).then(|| claims.iter().all(|it| it.holds(picture)))
}

impl Deck {
    /// Lists what is wrong at a stop. `screen` is the text that the audience sees above the poll.
    pub fn lint(&mut self, stop: TalkPosition, screen: &str) -> Vec<String> {
        let shown = self.show(stop);
        let (slide, picture) = (&self.slides[stop.beat], shown.picture());
        let mut found = Vec::new();
        if stop.phase == Phase::Begins {
            found.extend(
                shown.question.iter().find_map(|it| untrue(it, picture, &[])).map(explained),
            );
            let screen = words(screen);
            let mut visible =
                slide.answers.iter().filter(|it| screen.contains(&words(&markup::plain(&it.0))));
            if let (Some((answer, true)), None) = (visible.next(), visible.next()) {
                found.push(format!(
                    "the slide gives the answer away: it shows \"{}\"",
                    markup::plain(answer)
                ));
            }
            return found;
        }
        found
            .extend(shown.problem.clone().or(untrue(&shown.sentence, picture, &[])).map(explained));
        for (answer, is_right) in
            slide.answers.iter().filter(|it| holds(&it.0, picture) == Some(!it.1))
        {
            let (answer, mark, is) = (
                markup::plain(answer),
                if *is_right { "right" } else { "wrong" },
                if *is_right { "false" } else { "true" },
            );
            found.push(format!(
                "\"{answer}\" is marked {mark}, but the picture shows that it is {is}"
            ));
        }
        let (count, highlights) =
            (shown.sentence.plain().split_whitespace().count(), shown.sentence.pointers.len());
        if self.is_authored && count > WORDS_MAX {
            found.push(format!("the caption has {count} words; expected at most {WORDS_MAX}"));
        }
        if self.is_authored && highlights > 1 {
            found.push(format!("the caption has {highlights} highlights; expected one, which may have several targets"));
        }
        found
    }
}
