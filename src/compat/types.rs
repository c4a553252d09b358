//! Old type names, grouped by the module that exported them.
//!
//! Each line reads `CurrentName as OldName`. A group is named after a module's path, with `_` for
//! `::`, and that module re-exports it with a glob import. For example, `sim::rng` re-exports
//! `sim_rng`, so that other crates can still write `sim::rng::Chance` for `KeyedRng`.

pub mod causes {
    pub use crate::causes::{
        CauseAnalysis as Inquiry, FailureProbability as Decided, RunVariant as Otherwise,
    };
}

pub mod causes_counterfactual_failure_probability {
    pub use crate::causes::counterfactual::failure_probability::FailureProbability as Decided;
    pub use crate::causes::counterfactual::failure_probability::ProbabilitySample as Odds;
}

pub mod causes_counterfactual_variants {
    pub use crate::causes::counterfactual::comparison_variants::RunVariant as Otherwise;
}

#[cfg(feature = "terminal")]
pub mod cli {
    pub use crate::cli::CliError as Trouble;
}

pub mod faults {
    pub use crate::faults::InvalidFault as Wrong;
    pub use crate::faults::TargetKind as Aim;
}

pub mod faults_catalogue {
    pub use crate::faults::taxonomy_types::TargetKind as Aim;
}

pub mod faults_random_schedule {
    pub use crate::faults::random_schedule::{FaultMix as Weather, ScheduledFault as Strike};
}

pub mod lab {
    pub use crate::lab::ReplayDivergence as Parted;
    pub use crate::lab::{
        ComparisonRun as Twin, Driver as Course, FaultStatus as Stage, MilestoneEvent as Happening,
        RunCommand as Act, RunSource as Given, ScenarioFile as Described,
        VotingMembers as Deciders,
    };
}

pub mod lab_query_message_paths {
    pub use crate::lab::trace_queries::pair_sends_and_deliveries::DropPoint as Spot;
    pub use crate::lab::trace_queries::pair_sends_and_deliveries::MessagePath as Journey;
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
    pub use crate::lab::session::lockstep_comparison::{
        ComparisonRun as Twin, Divergence as Parting,
    };
}

pub mod lab_session_milestone {
    pub use crate::lab::session::milestone::MilestoneEvent as Happening;
}

pub mod lessons {
    pub use crate::lessons::LessonStep as Beat;
    pub use crate::lessons::PredicateContext as Look;
}

pub mod mechanisms_load_balancer {
    pub use crate::mechanisms::load_balancer::LoadBalancer as Copies;
}

pub mod oracles {
    pub use crate::oracles::ACTIVE_FINDINGS_MAX as STANDING_MAX;
    pub use crate::oracles::{
        GroundTruth as Truth, OracleSet as Panel, Severity as Grade, Subscriptions as Hears,
    };
}

pub mod oracles_finding {
    pub use crate::oracles::finding::Severity as Grade;
}

pub mod oracles_state_ground_truth {
    pub use crate::oracles::state::ground_truth::EpochLeader as Led;
    pub use crate::oracles::state::ground_truth::GroundTruth as Truth;
}

pub mod oracles_state_log_tracker {
    pub use crate::oracles::state::log_tracker::LogTracker as Ledger;
}

pub mod oracles_state_observed_health {
    pub use crate::oracles::state::observed_health::ObservedHealth as Views;
    pub use crate::oracles::state::observed_health::{
        MonitorConfig as Eye, NodeHealth as Standing,
    };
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
    pub use crate::sim::{LinkImpairment as Fate, NodeLocation as Place, StoredVersion as Held};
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
    pub use crate::sim::model::node_runtime_state::{
        CrashDurability as Mood, ProcessState as Life,
    };
}

pub mod sim_protocol {
    pub use crate::sim::protocol::{
        MessageClass as Nature, MessageSummary as Detail, NodeStatus as Glance,
        Terminology as Words, WriteId as Ticket,
    };
}

pub mod sim_protocol_events {
    pub use crate::sim::protocol::trace_events::ProtocolEvent as Note;
    pub use crate::sim::protocol::trace_events::StoredVersion as Held;
}

pub mod sim_protocol_signatures {
    pub use crate::sim::protocol::signatures::{ByzantineSigner as Liar, LieKind as Untruth};
}

pub mod sim_rng {
    pub use crate::sim::rng::KeyedRng as Chance;
}

pub mod sim_snapshot {
    pub use crate::sim::state_views::{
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
    pub use crate::tui::HomeEntry as Listed;
    pub use crate::tui::{EntryKind as Room, RunView as Moment, ViewOptions as Eyes};
}

pub mod tui_app_action {
    pub use crate::tui::input::action::Arrow as Way;
}

pub mod tui_app_options {
    pub use crate::tui::screen_context::startup_options::EntryKind as Room;
    pub use crate::tui::screen_context::startup_options::HomeEntry as Listed;
}

pub mod tui_app_state {
    pub use crate::tui::app::state::OpenScreen as Place;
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
    pub use crate::tui::views::view_inputs::PlaybackState as Pace;
    pub use crate::tui::views::view_inputs::{RunView as Moment, ViewOptions as Eyes};
}

pub mod tui_widgets_theme {
    pub use crate::tui::widgets::theme::StyleRole as Ink;
}

pub mod causes_counterfactual_rerun {
    pub use crate::causes::counterfactual::rerun::FindingCriteria as Sought;
}

pub mod causes_trace_index {
    pub use crate::causes::trace::index::RegeneratedTrace as Recalled;
}

#[cfg(feature = "terminal")]
pub mod cli_files {
    pub use crate::cli::files::ReadResult as Kept;
}

pub mod experiments_matrix {
    pub use crate::experiments::matrix::ExpectedOutcome as Demand;
}

pub mod experiments_matrix_results {
    pub use crate::experiments::matrix::format_results::{
        CellResult as Line, SweepSummary as Swept,
    };
}

pub mod experiments_matrix_seed_sweep {
    pub use crate::experiments::matrix::seed_sweep::Counterexample as Telling;
}

pub mod experiments_remedies {
    pub use crate::experiments::mechanism_effects::MechanismRow as Line;
}

pub mod experiments_studies_incident_what_ifs {
    pub use crate::experiments::studies::incident_what_ifs::RunStatistics as Course;
}

pub mod experiments_studies_raft_random_faults_membership_changes {
    use crate::experiments::studies::raft_random_faults::membership_changes;
    pub use membership_changes::ChangeOptions as Way;
}

pub mod experiments_sweep {
    pub use crate::experiments::parameter_sweep::SweepResults as Swept;
}

pub mod faults_validate {
    pub use crate::faults::validate::InvalidFault as Wrong;
}

pub mod incidents_builtin_summaries {
    pub use crate::incidents::builtin_summaries::WhatIfSummary as Otherwise;
}

pub mod lab_query_received_messages {
    pub use crate::lab::trace_queries::received_messages::LatestMessage as Word;
}

pub mod lab_query_service_traffic {
    pub use crate::lab::trace_queries::service_traffic::EdgeTraffic as Way;
}

pub mod lab_scenario_overrides {
    pub use crate::lab::scenario::overrides::OverrideError as Unsettable;
}

pub mod lessons_format_accessors {
    pub use crate::lessons::format::accessors::QuestionRef as Asked;
}

pub mod lessons_format_diagrams_and_metrics {
    pub use crate::lessons::format::diagrams_and_metrics::LiveData as Shown;
}

pub mod lessons_lint_autoplay {
    pub use crate::lessons::lint::autoplay::PlaybackProblem as Trouble;
}

pub mod lessons_page {
    pub use crate::lessons::page_content::OptionState as Mark;
}

pub mod lessons_progress {
    pub use crate::lessons::progress::ResumePoint as Place;
}

pub mod mechanisms_circuit_breaker {
    pub use crate::mechanisms::circuit_breaker::BreakerDecision as Says;
}

pub mod protocols_common_deferred_events {
    pub use crate::protocols::common::defer_until_durable::DeferredEvents as Unsaid;
}

pub mod protocols_common_transactions {
    pub use crate::protocols::common::transaction_participant::KnownOutcome as Known;
}

pub mod protocols_generals {
    pub use crate::protocols::byzantine_generals::{
        IssuedOrder as Given, ReceivedOrders as Hearing,
    };
}

pub mod protocols_gossip {
    pub use crate::protocols::gossip::{DigestEntry as Line, ExchangeDirection as Way};
}

pub mod protocols_hotstuff {
    pub use crate::protocols::hotstuff::{DecidedBlock as Decided, TimeoutVote as Wish};
}

pub mod protocols_mesh {
    pub use crate::protocols::mesh::ServiceGraph as Layout;
    pub use crate::protocols::mesh::{
        InvalidGraph as Misfit, PathSegment as Place, ResolvedService as Part,
    };
}

pub mod protocols_mesh_service_graph {
    pub use crate::protocols::mesh::resolved_graph::ResolvedService as Part;
    pub use crate::protocols::mesh::resolved_graph::ServiceGraph as Layout;
}

pub mod protocols_mesh_validate {
    pub use crate::protocols::mesh::validate::{InvalidGraph as Misfit, PathSegment as Place};
}

pub mod protocols {
    pub use crate::protocols::InvalidSetting as Wrong;
}

pub mod protocols_paxos_multi {
    pub use crate::protocols::paxos::multi::SelfAcceptance as Own;
}

pub mod protocols_pbft {
    pub use crate::protocols::pbft::{CheckpointStatement as Mark, DurableSlot as Kept};
}

pub mod protocols_primary_backup {
    pub use crate::protocols::primary_backup::PrimaryState as Lead;
}

pub mod protocols_quorum_store {
    pub use crate::protocols::quorum_store::{
        ReplicaStore as Shelf, TimestampSource as Stamps, VersionedValue as Copy,
    };
}

pub mod protocols_raft_membership {
    pub use crate::protocols::raft::cluster_configuration::MembershipSchedule as Lists;
}

pub mod protocols_swim {
    pub use crate::protocols::swim::MembershipUpdate as News;
}

pub mod protocols_tendermint {
    pub use crate::protocols::tendermint::DecidedBlock as Decided;
}

pub mod protocols_three_phase_commit {
    pub use crate::protocols::three_phase_commit::{
        BackupCoordinator as Lead, CoordinatorState as Drive,
    };
}

pub mod sim_model_network {
    pub use crate::sim::model::network::LinkImpairment as Fate;
}

pub mod sim_model_topology {
    pub use crate::sim::model::failure_domains::NodeLocation as Place;
}

pub mod talks_format {
    pub use crate::talks::format::TalkStep as Beat;
}

pub mod talks {
    pub use crate::talks::{SavedTalk as Kept, TalkPosition as Stop, TalkStep as Beat};
}

pub mod talks_navigation {
    pub use crate::talks::navigation::TalkPosition as Stop;
}

pub mod talks_saved_state {
    pub use crate::talks::saved_state::SavedTalk as Kept;
}

pub mod tui_app_talk_rehearsal {
    pub use crate::tui::app::talk_rehearsal::{KeyTiming as Pace, RehearsedScreen as Shown};
}

pub mod tui_export_svg {
    pub use crate::tui::export::svg::ExportPalette as Paper;
}

pub mod tui_home_user_lessons {
    pub use crate::tui::home::user_lessons::UserLesson as Own;
}

pub mod tui_input {
    pub use crate::tui::input::Modifiers as Held;
}

pub mod tui_lab_auto_speed {
    pub use crate::tui::lab::auto_speed::RecommendedSpeed as Tempo;
}

pub mod tui_lab_comparison_run {
    pub use crate::tui::lab::comparison_run::ComparisonView as Other;
}

pub mod tui_lab_playback_speed {
    pub use crate::tui::lab::playback_speed::PlaybackSpeed as Pace;
}

pub mod tui_lab_status_line {
    pub use crate::tui::lab::status_line::StatusLine as Line;
}

pub mod tui_overview_observer_view {
    pub use crate::tui::overview::observer_view::ObserverGroup as Known;
}

pub mod tui_overview_slide_caption {
    pub use crate::tui::overview::talk_slides::caption::AnswerOption as Line;
}

pub mod workloads_endpoint_selection {
    pub use crate::workloads::endpoint_selection::EndpointPolicy as Pick;
}

pub mod workloads {
    pub use crate::workloads::{CalledService as Asked, EndpointPolicy as Pick};
}

pub mod workloads_service_users {
    pub use crate::workloads::service_users::CalledService as Asked;
}

pub mod talks_audience_votes {
    pub use crate::talks::audience_votes::VOTES_MAX as HANDS_MAX;
}
