//! Opens an incident again with what-ifs, or with settings that the user has typed.
//!
//! The changed run replaces the incident on the screen, and is compared with the baseline there.
//! Esc returns to the run from before the change.

use faultlab_lab::scenario::overrides;
use faultlab_lab::session::same_targets::for_rerun;
use faultlab_lab::what_if::dial::{Dial, Direction};
use faultlab_lab::what_if::settings::{Settings, outage_time};
use faultlab_lab::{Change, Session};

use super::player::{IncidentPlayer, Page, SeekTarget};
use crate::tui::lab::Lab;
use crate::tui::lab::comparison::keys::GONE;
use crate::tui::lab::comparison::settings::Description;
use crate::tui::screen::{Request, State, say, then};

impl IncidentPlayer {
    /// Returns a paused lab with another session of this incident, and its player.
    pub(super) fn with_session(&self, old_lab: &Lab, session: Session) -> (Lab, IncidentPlayer) {
        let mut lab = Lab::new(session, old_lab.name.clone());
        lab.run.running = false;
        let player = IncidentPlayer::telling_as(self.incident, &mut lab);
        (lab, player)
    }

    /// Returns the incident with the comma-separated settings in `text`.
    pub(crate) fn with_settings(
        &self,
        old_lab: &Lab,
        settings: &Settings,
        text: &str,
    ) -> Option<(Lab, IncidentPlayer)> {
        let change = Change::Setting(text.to_owned());
        let session =
            change.start(&for_rerun(old_lab.session()), None, old_lab.session().seed())?;

        let mut description = Description::of(settings, text).new_settings;
        if let Ok((_, value)) = overrides::parts(text)
            && let Some(real_duration) = outage_time(value)
        {
            description = format!("{description} ({real_duration} of the outage)");
        }

        let (lab, mut player) = self.with_session(old_lab, session);
        player.repairs =
            self.repairs.as_ref().map(|repairs| repairs.with_changes(Some(description.clone())));
        player.typed_settings = Some(description);
        player.pending_seek = Some(SeekTarget::Opening);
        player.dial = Dial::of(text);
        Some((lab, player))
    }

    /// Opens the incident with the dial's next value, at the same moment.
    pub(super) fn nudge(&self, old_lab: &Lab, dial: &Dial, direction: Direction) -> Vec<Request> {
        let dial = match old_lab.turned(dial, direction) {
            Ok(dial) => dial,
            Err(reason) => return say(reason),
        };
        let settings = Settings::of(old_lab.session());
        let Some((mut lab, mut player)) = self.with_settings(old_lab, &settings, &dial.text())
        else {
            return say(GONE);
        };
        player.pending_seek = Some(SeekTarget::Sample(self.shown_sample(old_lab)));
        player.dial = Some(dial);
        lab.run.running = old_lab.run.running;

        let screens = super::screens(lab, Some(player));
        then(|state| {
            carry_revealed_back(state);
            state.replace_changed_run(screens);
        })
    }

    /// Opens the incident with the what-ifs of these indices, where it leaves the baseline.
    pub(super) fn open_what_ifs(&mut self, old_lab: &Lab, what_ifs: &[usize]) -> Vec<Request> {
        let scenario = match self.incident.scenario_with(what_ifs) {
            Ok(scenario) => scenario,
            Err(error) => return say(format!("These cannot be combined: {error}")),
        };
        let (mut lab, mut player) =
            self.with_session(old_lab, Session::new(scenario, self.incident.seed));
        lab.restart_as(old_lab);
        player.menu = self.menu.clone();
        // The menu shows a what-if's result only once the user has run it alone.
        if let [only] = what_ifs {
            player.menu.revealed.insert(*only);
        }
        player.start_seek(&mut lab, SeekTarget::Opening);
        self.open(Page::Cascade);

        let can_discard = self.is_what_if() && !old_lab.has_unsaved_actions();
        let screens = super::screens(lab, Some(player));
        then(move |state| {
            if can_discard && state.has_earlier_run() {
                carry_revealed_back(state);
                state.replace_changed_run(screens);
            } else {
                state.open_changed_run(screens);
            }
        })
    }
}

/// Lets the run from before a change show the results of the what-ifs that were run since.
pub(crate) fn carry_revealed_back(state: &mut State) {
    let mut players = state.stack.all_mut::<IncidentPlayer>();
    if let (Some(changed), Some(earlier)) = (players.next(), players.next()) {
        earlier.menu.revealed.extend(&changed.menu.revealed);
    }
}
