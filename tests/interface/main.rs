//! Tests of the command line, the file formats, the lessons, the screens and the source tree.

mod architecture;
mod common;
mod emoji;
mod library;
#[cfg(unix)]
mod pty;
mod scratch;
mod smoke;
mod web;

mod cli {
    mod audit;
    mod check;
    mod commands;
    mod design;
    mod glossary;
    mod grade;
    mod grade_folders;
    mod incident;
    mod limits;
    mod lost_writes;
    mod oncall;
    mod output_files;
    mod output_width;
    mod rehearsals;
    mod render;
    mod report;
    mod saved_seed;
    mod service_explanations;
    mod service_levels;
    mod silent_passes;
    mod talks;
    #[cfg(unix)]
    mod terminal;
    #[cfg(unix)]
    mod terminal_keys;
    mod tolerance;
    #[cfg(unix)]
    mod unsaved_homework;
    #[cfg(unix)]
    mod waiting;
    mod what_ifs;
    mod writing_talks;
}

mod formats {
    mod backward_compatibility;
    mod former_scenarios;
    mod mutations;
    mod release_0_4;
    mod release_0_5;
    mod release_0_6;
    mod release_0_7;
    mod release_0_8;
    mod stored;
    mod stored_replays;
    mod user_files;
}

mod lessons {
    mod claims;
    mod course;
    mod pictures;
    mod review;
    mod stray_keys;
    mod tutor;
}

mod tui {
    mod common_keys;
    mod comparison;
    mod computed_tables;
    mod custom_protocol;
    mod explanation;
    mod home_and_taxonomy;
    mod homework;
    mod incident;
    mod keys;
    mod lesson_screen;
    mod offers;
    mod outage_labels;
    mod overview;
    mod panes;
    mod presenting;
    mod screens;
    mod sequence_diagram;
    mod service_graph;
    mod slides;
    mod small_window;
    mod unsaved;
    mod what_if;
}
