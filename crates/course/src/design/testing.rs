//! Designs that the tests of this module share with those of its screens.

use super::{Brief, Design};

pub fn designs(brief: &Brief) -> Vec<Design> {
    let extend = |designs: Vec<Design>, option: usize| {
        let values = 0..brief.options[option].values.len();
        values
            .flat_map(|value| designs.iter().map(move |design| design.with(option, value)))
            .collect()
    };
    (0..brief.options.len()).fold(vec![brief.first_design()], extend)
}

pub fn solution(brief: &Brief) -> Design {
    brief.design(brief.solution.split(' ')).expect("the brief has these options")
}
