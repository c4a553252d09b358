//! Old type names, grouped by the module that exported them.

pub mod causes {
    pub use crate::causes::{
        CauseAnalysis as Inquiry, FailureProbability as Decided, RunVariant as Otherwise,
    };
}

pub mod causes_counterfactual_failure_probability {
    pub use crate::causes::counterfactual::failure_probability::FailureProbability as Decided;
}

pub mod causes_counterfactual_variants {
    pub use crate::causes::counterfactual::comparison_variants::RunVariant as Otherwise;
}

#[cfg(feature = "terminal")]
pub mod cli {
    pub use crate::cli::CliError as Trouble;
}

pub mod faults {
    pub use crate::faults::TargetKind as Aim;
}

pub mod faults_catalogue {
    pub use crate::faults::taxonomy_types::TargetKind as Aim;
}

pub mod faults_random_schedule {
    pub use crate::faults::random_schedule::{FaultMix as Weather, ScheduledFault as Strike};
}

pub mod lab {
    pub use crate::lab::{
        ComparisonRun as Twin, Driver as Course, FaultStatus as Stage, MilestoneEvent as Happening,
        RunCommand as Act, RunSource as Given, ScenarioFile as Described,
        VotingMembers as Deciders,
    };
}

pub mod lab_query_message_paths {
    pub use crate::lab::query::message_paths::MessagePath as Journey;
}

pub mod lab_replay {
    pub use crate::lab::replay::ReplayError as Refusal;
}

pub mod lab_run_source {
    pub use crate::lab::run_source::RunSource as Given;
}

pub mod lab_session_command {
    pub use crate::lab::session::command::{FaultStatus as Stage, RunCommand as Act};
}

pub mod lab_session_comparison_run {
    pub use crate::lab::session::comparison_run::{ComparisonRun as Twin, Divergence as Parting};
}

pub mod lab_session_milestone {
    pub use crate::lab::session::milestone::MilestoneEvent as Happening;
}

pub mod lessons {
    pub use crate::lessons::LessonStep as Beat;
}

pub mod mechanisms_load_balancer {
    pub use crate::mechanisms::load_balancer::LoadBalancer as Copies;
}

pub mod oracles {
    pub use crate::oracles::{
        GroundTruth as Truth, OracleSet as Panel, Severity as Grade, Subscriptions as Hears,
    };
}

pub mod oracles_finding {
    pub use crate::oracles::finding::Severity as Grade;
}

pub mod oracles_state_ground_truth {
    pub use crate::oracles::state::ground_truth::GroundTruth as Truth;
}

pub mod oracles_state_log_tracker {
    pub use crate::oracles::state::log_tracker::LogTracker as Ledger;
}

pub mod oracles_state_observed_health {
    pub use crate::oracles::state::observed_health::ObservedHealth as Views;
}

pub mod sim {
    pub use crate::sim::{
        ByzantineSigner as Liar, CausalParent as Because, ClientReport as ClientNote,
        CorruptionSite as Spot, CrashDurability as Mood, Direction as Way, DiskFault as Trouble,
        DropReason as Withheld, EventKind as What, FaultPrimitive as Lever, HealthMessage as Aside,
        LieKind as Untruth, MessageClass as Nature, MessageSummary as Detail, NodeSelector as Whom,
        NodeSnapshot as NodeScene, NodeStatus as Glance, ProcessState as Life,
        ProtocolEvent as Note, StartCondition as Cue, Terminology as Words, TimedInput as Placed,
        TraceLevel as Keep, TraceSink as Tape, TriggerEvent as Occasion, Utilisation as Pressure,
        WorldSnapshot as Scene, WriteId as Ticket,
    };
}

pub mod sim_client {
    pub use crate::sim::client::{ClientReport as ClientNote, HealthMessage as Aside};
}

pub mod sim_injection_fault_primitive {
    pub use crate::sim::injection::fault_primitive::{
        CorruptionSite as Spot, Direction as Way, DiskFault as Trouble, FaultPrimitive as Lever,
        NodeSelector as Whom, StartCondition as Cue, TimedInput as Placed,
    };
}

pub mod sim_injection_trigger {
    pub use crate::sim::injection::trigger::TriggerEvent as Occasion;
}

pub mod sim_model_node {
    pub use crate::sim::model::node::{CrashDurability as Mood, ProcessState as Life};
}

pub mod sim_protocol {
    pub use crate::sim::protocol::{
        MessageClass as Nature, MessageSummary as Detail, NodeStatus as Glance,
        Terminology as Words, WriteId as Ticket,
    };
}

pub mod sim_protocol_events {
    pub use crate::sim::protocol::events::ProtocolEvent as Note;
}

pub mod sim_protocol_signatures {
    pub use crate::sim::protocol::signatures::{ByzantineSigner as Liar, LieKind as Untruth};
}

pub mod sim_rng {
    pub use crate::sim::rng::KeyedRng as Chance;
}

pub mod sim_snapshot {
    pub use crate::sim::snapshot::{
        LinkSnapshot as LinkScene, NodeSnapshot as NodeScene, Utilisation as Pressure,
        WorldSnapshot as Scene,
    };
}

pub mod sim_trace {
    pub use crate::sim::trace::{
        CausalParent as Because, DropReason as Withheld, EventKind as What, TraceLevel as Keep,
        TraceSink as Tape,
    };
}

pub mod tui {
    pub use crate::tui::{EntryKind as Room, RunView as Moment, ViewOptions as Eyes};
}

pub mod tui_app_action {
    pub use crate::tui::input::action::Arrow as Way;
}

pub mod tui_app_options {
    pub use crate::tui::screen::startup_options::EntryKind as Room;
}

pub mod tui_app_state {
    pub use crate::tui::app::state::Overlay as Over;
}

pub mod tui_lab_remedy_search {
    pub use crate::tui::lab::remedy_search::RemedySearch as Helps;
}

pub mod tui_overview_headline {
    pub use crate::tui::overview::headline::Headline as Verdict;
}

pub mod tui_overview_summary {
    pub use crate::tui::overview::summary::{RunSummary as Account, ShownFault as Broken};
}

pub mod tui_talk_presenter {
    pub use crate::tui::talk::presenter::Presenter as Show;
}

pub mod tui_views_context {
    pub use crate::tui::views::view_inputs::{RunView as Moment, ViewOptions as Eyes};
}

pub mod tui_widgets_theme {
    pub use crate::tui::widgets::theme::StyleRole as Ink;
}
