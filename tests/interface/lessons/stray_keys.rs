//! Presses random keys in every task, and then follows the lesson to its end.

use crossterm::event::KeyCode;
use faultlab::testing::{State, app};
use faultlab_course::lessons::format::text_placeholders::NOTHING;
use faultlab_course::lessons::page_content::Block;
use faultlab_course::lessons::{Input, Page};
use faultlab_lessons::LESSONS;
use faultlab_sim::rng::mix;
use faultlab_support::share;

use crate::common::{former_text, open_former, press, text};
use faultlab::testing::exercise::ExerciseScreen;

/// Faults and their variants, healing, mechanisms, playback and stepping.
const LETTERS: &[u8] = b"1122334455667788990cfpsuwmr ,.";
const OTHERS: [KeyCode; 5] =
    [KeyCode::Left, KeyCode::Right, KeyCode::Down, KeyCode::Home, KeyCode::End];

fn page(state: &State) -> &Page {
    &state.stack.get::<ExerciseScreen>().expect("a lesson is open").page
}

fn is_open_task(page: &Page) -> bool {
    page.blocks.iter().any(|block| matches!(block, Block::Task { done: false, .. }))
}

fn press_at_random(state: &mut State, random: &mut u64) {
    let keys: Vec<_> = LETTERS.iter().map(|it| KeyCode::Char((*it).into())).chain(OTHERS).collect();
    for _ in 0..8 {
        *random = mix(*random + 1);
        press(state, keys[*random as usize % keys.len()]);
        app::tick(state, 100_000, &mut || false);
    }
    while state.stack.has_overlay() {
        press(state, KeyCode::Esc);
    }
    // Long enough for the task to complete, if the stray faults happen to meet its goal.
    for _ in 0..35 {
        app::tick(state, 100_000, &mut || false);
    }
}

/// Returns the number of tasks that the random keys completed.
fn play(name: &str, seed: u64) -> usize {
    let mut state = open_former(name);
    let mut random = name.bytes().fold(seed, |hash, byte| mix(hash ^ u64::from(byte)));
    let mut completed = 0;
    for _ in 0..100 {
        if page(&state).kind == "do" && is_open_task(page(&state)) {
            press_at_random(&mut state, &mut random);
            completed += usize::from(!is_open_task(page(&state)));
            // A task of the course goes to the attempt's result, plays its solution, and skips
            // that.
            for _ in 0..3 {
                if is_open_task(page(&state)) {
                    press(&mut state, KeyCode::Char('x'));
                }
            }
            assert!(!is_open_task(page(&state)), "seed {seed}:\n{}", text(&mut state, 80, 24));
        }
        let screen = text(&mut state, 80, 24);
        let now = page(&state);
        if now.step_number == now.step_count {
            return completed;
        }
        let offers = |input: Input| now.offers.iter().any(|offer| offer.input == input);
        // A solved task of the course can be restarted too, to try another fault.
        let is_task = now.blocks.iter().any(|block| matches!(block, Block::Task { .. }));
        let has_missed_its_event = !is_task && offers(Input::Next) && offers(Input::Restart);
        assert!(!has_missed_its_event && !now.plain().contains(NOTHING), "seed {seed}:\n{screen}");
        let key = if offers(Input::Skip) { KeyCode::Char('x') } else { KeyCode::Enter };
        press(&mut state, key);
    }
    panic!("seed {seed} does not end:\n{}", text(&mut state, 80, 24));
}

fn play_all(seeds: impl Iterator<Item = u64>) {
    let seeds: Vec<u64> = seeds.collect();
    let with_tasks = LESSONS.iter().filter(|(name, _)| former_text(name).contains(" Do("));
    let plays = with_tasks.flat_map(|(name, _)| seeds.iter().map(|seed| play(name, *seed)));
    assert!(plays.sum::<usize>() > 0, "no later step was tried with a learner's own run");
}

#[test]
#[ignore = "slow"]
fn stray_keys_lead_to_no_dead_end() {
    // Not every seed completes a task, so each share also gets the first two.
    play_all((0..2).chain(share(2..14)));
}
