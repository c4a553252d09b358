//! Old module paths, grouped by parent module.
//!
//! Each line reads `current_name as old_name`. The parent re-exports its group with a glob import,
//! so that other crates can still write `sim::chance` for `sim::rng`, for example. A module that
//! was split, or whose items were renamed, may be rebuilt here from its parts.

pub mod sim {
    pub use crate::sim::client::breaker_state as circuit;
    pub use crate::sim::injection::{fault_primitive as lever, trigger as occasion};
    pub use crate::sim::kernel::faults::{
        corruption as corrupt, disk_writes as writes, misconfiguration as rollout,
        stale_or_wrong_reads as content,
    };
    pub use crate::sim::model::{
        clock, disk, failure_domains as topology, network, node_runtime_state as node,
        work_queue as service,
    };
    pub use crate::sim::protocol::{outbox, signatures as signed, trace_events as note};
    pub use crate::sim::typed_world as world;
    pub use crate::sim::{dyn_world as seam, rng as chance, state_views as scene, trace as record};
}

pub mod protocols {
    pub use crate::protocols::byzantine_generals as generals;
    pub use crate::protocols::common::{
        blocks_and_mempool as block, defer_until_durable as unsaid, fault_bounds as bounds,
        kv_store as kv, transaction_participant as atomic, vote_set as voters,
    };
}

pub mod protocols_mesh {
    pub use crate::protocols::mesh::{
        config_value_types as named, human_operators as repairs, resolved_graph as layout,
        validate as check,
    };
}

pub mod protocols_raft {
    pub use crate::protocols::raft::cluster_configuration as members;
}

pub mod faults {
    pub use crate::faults::classes::{
        byzantine, configuration, correlated, crash_recovery, crash_stop, gray, omission, overload,
        partition, silent_corruption, timing,
    };
    pub use crate::faults::{
        describe as label, random_schedule as storm, taxonomy_types as catalogue,
        to_primitives as plan, validate as check,
    };
}

pub mod mechanisms {
    pub use crate::mechanisms::catalogue::{
        bft_agreement as agreements, byzantine_detection as liars, clients,
        correlated_failures as placement, data_integrity as integrity, elections,
        failure_detectors as detectors, gossip as epidemics, log_replication as logs,
        membership_changes as members, monitoring as observers, overload as load,
        paxos_ballots as ballots, primary_backup as leases, quorum_stores as replicas,
        quorums as promises,
    };
    pub use crate::mechanisms::{circuit_breaker as breaker, load_balancer as copies};
}

pub mod workloads {
    pub use crate::workloads::{
        any_client as actor, endpoint_selection as rotation, health_monitor as monitor,
        service_users as users,
    };
}

pub mod oracles {
    pub mod toll {
        pub use crate::oracles::run_failure_impact::{FailureImpact as Toll, *};
    }
    pub use crate::oracles::state::{
        client_history as history, ground_truth as truth, log_tracker as ledger,
        observed_health as views,
    };
}

pub mod oracles_errors {
    pub use crate::oracles::errors::atomic_commit as transactions;
    pub use crate::oracles::errors::{
        deleted_item_reappears as resurrection, generals_ic1 as obeys_alike,
        generals_ic2 as obeys_commander, impaired_service as impaired,
        lagging_replica as lacks_acknowledged_data, membership_accuracy as accuracy,
        one_vote_per_term as one_vote_a_term, operators_locked_out as locked_out,
        proven_misbehaviour as proven_culprit, unique_prepared_certificate as one_certificate,
    };
}

pub mod oracles_errors_transactions {
    pub use crate::oracles::errors::atomic_commit::in_doubt as doubts;
}

pub mod oracles_failures {
    pub use crate::oracles::failures::{
        latency_slo as on_time, no_lost_update as keeps_updates, no_lost_write as handed_over,
        regular_register as regular, windowed_slos as served,
    };
}

pub mod oracles_progress {
    pub use crate::oracles::progress::{
        consensus_progress as decides, convergence as converges,
        eventual_accuracy as ends_mistakes, eventual_delivery as delivers,
        membership_completeness as completeness, strong_completeness as suspects_crashed,
        suspects_failing_service as suspects_unserving,
    };
}

pub mod lab {
    pub use crate::incidents::builtin_summaries as incident;
    pub use crate::lab::parse::{
        encoding, name_lookup as named, source_map as place, translate_ron_errors as wording,
    };
    pub use crate::lab::replay::token;
    pub use crate::lab::scenario::{
        build_simulation as build, builtin as embedded, overrides as setting,
        resolve_service_graph as system,
    };
    pub use crate::lab::session::{
        command as act, lockstep_comparison as twin, milestone, scenario_variant as change,
    };
    pub use crate::lab::text::{fault_descriptions as words, message_label as whiteboard};
    pub use crate::lab::trace_queries::{
        pair_sends_and_deliveries as journeys, received_messages as hearsay,
        service_traffic as flow,
    };
    pub use crate::lab::{parse as reading, run_source as given};
}

pub mod causes {
    pub mod inquiry {
        pub use crate::causes::analysis::{CauseAnalysis as Inquiry, *};
    }
    pub use crate::causes::counterfactual::{
        comparison_variants as otherwise, failure_probability as decided,
        necessary_faults as minimise, pin_fault_targets as pin, remedy_search as remedies,
        rerun as but_for,
    };
    pub use crate::causes::explain_pending_request as open_call;
    pub use crate::causes::trace::{backward_slice as slice, index as memory};
}

pub mod experiments {
    pub use crate::experiments::failure_lattice as lattice;
    pub use crate::experiments::harness::{
        parameter, parse_sweep_values as values, statistics, table,
    };
    pub use crate::experiments::mechanism_effects as remedies;
    pub use crate::experiments::parameter_sweep as sweep;
    pub use crate::experiments::reference_values as published;
    pub use crate::experiments::studies::{
        commit_blocking, common_cause, flp, incident_what_ifs as outage, message_cost as messages,
        partition_divergence as divergence, phi_threshold as phi, raft_election,
        raft_random_faults as raft_storm, retry_storm, rumour_spread as rumour, split_vote, swim,
    };
}

pub mod experiments_matrix {
    pub use crate::experiments::matrix::{
        format_results as table, seed_sweep as sweep, verdict as judge,
    };
}

pub mod experiments_studies_raft_random_faults {
    pub use crate::experiments::studies::raft_random_faults::membership_changes as members;
}

pub mod lessons {
    pub mod lesson {
        pub use crate::lessons::format::{LessonStep as Beat, ScenarioRef as World, *};
        pub use crate::lessons::read_lesson;
    }
    pub mod predicate {
        pub use crate::lessons::conditions::predicate::*;
        pub use crate::lessons::conditions::{
            Match, NamedEvents as Marks, PredicateContext as Look,
        };
    }
    pub mod probe {
        pub use crate::lessons::format::learner_experiment::*;
        pub use crate::lessons::tutor::learner_experiment::*;
    }
    pub mod review {
        pub use crate::lessons::progress::review_schedule::Due;
        pub use crate::lessons::tutor::spaced_review::*;
    }
    pub use crate::lessons::format::{
        accessors as asked, diagrams_and_metrics as shown, side_runs as compare,
        text_placeholders as slots,
    };
    pub use crate::lessons::lint::{autoplay as play, text_style as style};
    pub use crate::lessons::page_content as page;
    pub use crate::lessons::progress::checkpoint;
    pub use crate::lessons::tutor::comparison as beside;
}

pub mod talks {
    pub use crate::talks::{
        audience_votes as votes, format as talk, from_replay_or_lesson as made,
        homework_grading as homework, navigation as stop, saved_state as kept,
    };
}

#[cfg(feature = "terminal")]
pub mod cli {
    pub use crate::cli::commands::run;
}

pub mod tui {
    pub use crate::tui::app::{
        mouse_and_arrows as mouse, state, talk_rehearsal as rehearsal, touch_buttons as buttons,
    };
    pub use crate::tui::export::{html as markup, svg as picture};
    pub use crate::tui::screen_context::{builtin_content as listing, startup_options as start};
    pub mod frame {
        pub use crate::tui::app::draw::{draw, footer};
        pub use crate::tui::widgets::paragraphs::wrapped;
    }
    pub mod own {
        pub use crate::tui::app::controllers::load_user_lessons::{find, listed, read};
        pub use crate::tui::home::user_lessons::*;
    }
    pub mod narrate {
        pub use crate::tui::app::draw::aloud;
        pub use crate::tui::lab::status_line::*;
    }
    pub mod help {
        pub use crate::tui::app::controllers::help_text::{lines, scroll_max};
    }
    pub mod palette {
        pub use crate::tui::app::controllers::palette_keys::{find, items};
        pub use crate::tui::overlays::palette::*;
    }
    pub mod show {
        pub use crate::tui::app::controllers::navigate_talk::{key, stand};
        pub use crate::tui::lab::PlaybackBounds as Cue;
        pub use crate::tui::talk::presenter::*;
    }

    pub use crate::tui::input::{action, keymap as keys};
    pub use crate::tui::lab::{
        auto_speed as tempo, build_control_hints as hand, comparison_run as other,
        playback_speed as pace, remedy_search as helps,
    };
    pub mod guide {
        pub use crate::tui::app::controllers::drive_lesson::{key, open, step};
        pub use crate::tui::lab::lesson_controller::LessonController as Guide;
    }
    pub use crate::tui::overlays::{
        explanation as why, modal_prompts as prompt, share_token as share,
    };
    pub mod stage {
        pub use crate::tui::overview::{Controls as Hand, *};
    }
    #[cfg(feature = "terminal")]
    pub use crate::tui::terminal::signals;
    pub use crate::tui::views::{pane_layout as layout, view_inputs as moment};
    pub use crate::tui::widgets::{event_glyphs as words, styled_row as text, theme};
}
pub mod tui_home {
    pub use crate::tui::app::controllers::open_home_selection::{choices, list};
}

pub mod tui_overview {
    pub use crate::tui::overview::footer::next_step_hint as next;
    pub use crate::tui::overview::summary::quorum_counts as count;
    pub use crate::tui::overview::talk_slides::caption as card;
    pub use crate::tui::overview::{
        headline as verdict, observer_view as seen, side_by_side as lanes, summary as account,
        talk_slides as page,
    };
    pub use crate::tui::widgets::big_text as letters;
}

pub mod tui_overview_cluster {
    pub use crate::tui::overview::cluster::{dense_grid as crowd, node_box as node};
}

pub mod tui_views {
    pub use crate::tui::views::cluster_pane as grid;
    pub use crate::tui::views::{
        diagnostic_log as log, fault_chain as chain, pane_layout as layout,
        sequence_diagram as space_time,
    };
}

pub mod causes_counterfactual {
    pub use crate::causes::counterfactual::necessary_faults as minimise;
}

pub mod lab_session {
    pub use crate::lab::session::scenario_variant as variant;
}

pub mod tui_app {
    pub use crate::tui::app::talk_rehearsal as rehearsal;
}

pub mod tui_screen {
    pub use crate::tui::screen_context::startup_options as options;
}
