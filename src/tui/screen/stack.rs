//! The one stack of screens.
//!
//! From the bottom, a stack might hold:
//!
//! ```text
//! Home    the home screen, which is moved to the top while the user is on it
//! Page    a lesson
//! Run     the lab, opened from that lesson
//! View    its comparison, its manual mode and perhaps an incident, each shown only while it applies
//! Sheet   the explanation
//! Dialog  the help
//! ```
//!
//! The *current* screens are the last page or run, and all above it. Only they can be looked up
//! with `get`, so nothing acts on a run that is hidden.

use std::any::Any;
use std::ops::Range;

use super::Screen;

/// Screens that open together, lowest first.
pub(crate) type Screens = Vec<Box<dyn Screen>>;

/// Where a screen goes on the stack, and so when it closes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Layer {
    /// The home screen. It never closes.
    Home,
    /// A screen that stays beneath a run that is opened from it, such as a lesson.
    Page,
    /// A lab. Opening a run or a page closes it.
    Run,
    /// Another way to show the run beneath, with which it closes.
    View,
    /// A talk. It stays above whatever the speaker opens, until they end it.
    Talk,
    /// The first of the three *overlays*, which close when anything else opens. It fills the window.
    Sheet,
    /// A box over the screen beneath, with a help and a search of its own.
    Menu,
    /// A box over the screen beneath, to which the help and the search still refer.
    Dialog,
}

impl Layer {
    /// Returns whether a screen hides those beneath it from `Stack::get`.
    const fn is_base(self) -> bool {
        matches!(self, Layer::Page | Layer::Run)
    }

    const fn is_overlay(self) -> bool {
        matches!(self, Layer::Sheet | Layer::Menu | Layer::Dialog)
    }

    /// Returns whether a screen shows the open run, as opposed to covering it.
    pub(crate) const fn shows_run(self) -> bool {
        matches!(self, Layer::Run | Layer::View | Layer::Talk)
    }
}

#[derive(Debug)]
pub struct Stack {
    screens: Screens,
    /// Closed screens that have results or a history to keep.
    kept: Screens,
}

impl Stack {
    pub(super) fn new(home: Box<dyn Screen>) -> Stack {
        Stack { screens: vec![home], kept: Vec::new() }
    }

    /// Iterates over all screens, from the top.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &dyn Screen> + Clone {
        self.screens.iter().rev().map(|screen| &**screen)
    }

    fn last_index(&self, is_wanted: impl Fn(Layer) -> bool) -> Option<usize> {
        self.screens.iter().rposition(|screen| is_wanted(screen.layer()))
    }

    fn first_current(&self) -> usize {
        self.last_index(Layer::is_base).unwrap_or(0)
    }

    /// Iterates over the current screens, from the top.
    pub(crate) fn current(&self) -> impl Iterator<Item = &dyn Screen> {
        self.iter().take(self.screens.len() - self.first_current())
    }

    /// Returns the highest screen that is shown, among those of the wanted layers.
    pub(crate) fn highest(&self, is_wanted: impl Fn(Layer) -> bool) -> &dyn Screen {
        let mut screens = self.iter();
        screens
            .find(|screen| is_wanted(screen.layer()) && screen.is_shown(self))
            .expect("the home screen never closes")
    }

    /// Returns the screen that gets the keys.
    pub(crate) fn top(&self) -> &dyn Screen {
        self.highest(|_| true)
    }

    pub(super) fn top_index(&self) -> usize {
        self.screens.iter().rposition(|screen| screen.is_shown(self)).unwrap_or(0)
    }

    /// Returns the indices of the screens that time passes for.
    pub(crate) fn live(&self) -> Range<usize> {
        let first = self.screens.iter().rposition(|screen| screen.pauses_beneath());
        first.unwrap_or(0)..self.screens.len()
    }

    /// Returns the `S` among the current screens, even if it is covered or has stepped aside.
    pub fn get<S: Any>(&self) -> Option<&S> {
        // One pass, because each frame asks for the lab hundreds of times.
        for screen in self.screens.iter().rev() {
            let found = screen.downcast();
            if found.is_some() || screen.layer().is_base() {
                return found;
            }
        }
        None
    }

    pub(crate) fn get_mut<S: Any>(&mut self) -> Option<&mut S> {
        let first = self.first_current();
        self.screens[first..].iter_mut().rev().find_map(|screen| screen.downcast_mut())
    }

    /// Like `get_mut`, for two screens at once.
    pub(crate) fn get_both<A: Any, B: Any>(&mut self) -> (Option<&mut A>, Option<&mut B>) {
        let first = self.first_current();
        let mut both = (None, None);
        for screen in &mut self.screens[first..] {
            if screen.is::<A>() {
                both.0 = screen.downcast_mut();
            } else if screen.is::<B>() {
                both.1 = screen.downcast_mut();
            }
        }
        both
    }

    /// Iterates over every `S`, from the top, even those beneath the current screens.
    pub(crate) fn all<S: Any>(&self) -> impl Iterator<Item = &S> {
        self.iter().filter_map(|screen| screen.downcast())
    }

    pub(crate) fn all_mut<S: Any>(&mut self) -> impl Iterator<Item = &mut S> {
        self.screens.iter_mut().rev().filter_map(|screen| screen.downcast_mut())
    }

    /// Returns the highest page if it is an `S`, even if a run covers it.
    pub(crate) fn page<S: Any>(&mut self) -> Option<&mut S> {
        let index = self.last_index(|layer| layer == Layer::Page)?;
        self.screens[index].downcast_mut()
    }

    pub fn top_is<S: Any>(&self) -> bool {
        self.top().is::<S>()
    }

    pub(crate) fn has(&self, layer: Layer) -> bool {
        self.iter().any(|screen| screen.layer() == layer)
    }

    pub fn has_overlay(&self) -> bool {
        self.screens.last().is_some_and(|screen| screen.layer().is_overlay())
    }

    /// Returns whether a question waits for its answer, perhaps beneath the help or the search.
    pub fn has_prompt(&self) -> bool {
        self.current().any(Screen::is_prompt)
    }

    /// Returns whether the user is on the home screen, perhaps beneath an overlay.
    pub fn is_home(&self) -> bool {
        let base = self.last_index(|layer| layer.is_base() || layer == Layer::Home);
        base.is_none_or(|index| self.screens[index].layer() == Layer::Home)
    }

    pub(super) fn index_of<S: Any>(&self) -> Option<usize> {
        self.screens.iter().rposition(|screen| screen.is::<S>())
    }

    pub(super) fn take(&mut self, index: usize) -> Box<dyn Screen> {
        self.screens.remove(index)
    }

    pub(super) fn put_back(&mut self, index: usize, screen: Box<dyn Screen>) {
        self.screens.insert(index, screen);
    }

    /// Shows an overlay, or a talk, above all else.
    pub(crate) fn push(&mut self, screen: Box<dyn Screen>) {
        self.screens.push(screen);
    }

    /// Shows a page or a run over the open one, which returns when it closes.
    pub(crate) fn open_over(&mut self, screens: Screens) {
        self.close_overlays();
        self.leave_home();
        let index = self.last_index(|layer| layer == Layer::Talk).unwrap_or(self.screens.len());
        self.screens.splice(index..index, screens);
    }

    /// Shows a page or a run in place of the open runs. From the home screen, it replaces the pages
    /// too.
    pub(crate) fn open(&mut self, screens: Screens) {
        if self.is_home() {
            self.close_all();
        } else {
            self.close_runs();
        }
        self.open_over(screens);
    }

    /// Shows the home screen. Whatever is open stays beneath it.
    pub(crate) fn go_home(&mut self) {
        self.close_overlays();
        if let Some(index) = self.last_index(|layer| layer == Layer::Home) {
            self.screens[index..].rotate_left(1);
        }
    }

    /// Shows what the home screen has covered.
    pub(crate) fn leave_home(&mut self) {
        if let Some(index) = self.last_index(|layer| layer == Layer::Home) {
            self.screens[..=index].rotate_right(1);
        }
    }

    pub(crate) fn close_top(&mut self) {
        let top = self.top_index();
        self.close_where(|index, layer| index == top && layer != Layer::Home);
    }

    pub(crate) fn close_overlays(&mut self) {
        self.close_where(|_, layer| layer.is_overlay());
    }

    /// Closes the current run, and shows the one that it was changed from.
    pub(crate) fn close_run(&mut self) {
        self.close_from(self.first_current());
    }

    /// Closes every run, and any page that lies over one.
    pub(crate) fn close_runs(&mut self) {
        let first = self.screens.iter().position(|screen| screen.layer() == Layer::Run);
        self.close_from(first.unwrap_or(self.screens.len()));
    }

    /// Closes everything but the home screen and a talk.
    pub(crate) fn close_all(&mut self) {
        self.close_from(0);
    }

    pub(crate) fn close_talk(&mut self) {
        self.close_where(|_, layer| layer == Layer::Talk);
    }

    fn close_from(&mut self, first: usize) {
        self.close_where(|index, layer| {
            index >= first && !matches!(layer, Layer::Home | Layer::Talk)
        });
    }

    fn close_where(&mut self, closes: impl Fn(usize, Layer) -> bool) {
        for index in (0..self.screens.len()).rev() {
            if closes(index, self.screens[index].layer()) {
                let screen = self.screens.remove(index);
                if screen.is_kept() {
                    self.kept.push(screen);
                }
            }
        }
    }

    /// Takes the `S` that was closed last, if it asked to be kept.
    pub(crate) fn reopen<S: Any>(&mut self) -> Option<Box<S>> {
        let screen: Box<dyn Any> = self.kept.extract_if(.., |screen| screen.is::<S>()).last()?;
        screen.downcast().ok()
    }
}

#[cfg(test)]
mod tests {
    use ratatui::buffer::Buffer;
    use ratatui::layout::Rect;

    use super::Layer::{Dialog, Home, Page, Run, Talk, View};
    use super::*;
    use crate::tui::screen::Context;
    use crate::tui::views::view_inputs::Drawn;

    /// A screen of some layer. Its number makes it a type of its own.
    #[derive(Debug)]
    struct Blank<const N: u8>(Layer);

    impl<const N: u8> Screen for Blank<N> {
        fn draw(&self, _: &Context<'_>, _: Rect, _: &mut Buffer, _: &mut Drawn) -> usize {
            0
        }

        fn layer(&self) -> Layer {
            self.0
        }
    }

    fn screens(layers: &[Layer]) -> Screens {
        layers.iter().map(|layer| Box::new(Blank::<0>(*layer)) as _).collect()
    }

    fn stack(layers: &[Layer]) -> Stack {
        Stack { screens: screens(layers), kept: Vec::new() }
    }

    fn layers(stack: &Stack) -> Vec<Layer> {
        stack.screens.iter().map(|screen| screen.layer()).collect()
    }

    #[test]
    fn a_run_replaces_runs_and_overlays_and_goes_beneath_a_talk() {
        let mut stack = stack(&[Home, Page, Run, View, Run, View, Talk, Dialog]);
        stack.open(screens(&[Run]));
        assert_eq!(layers(&stack), [Home, Page, Run, Talk]);
    }

    #[test]
    fn the_home_screen_keeps_what_it_covers_until_something_else_opens() {
        let mut stack = stack(&[Home, Page, Run, Dialog]);
        stack.go_home();
        stack.close_top();
        assert_eq!((layers(&stack), stack.live()), (vec![Page, Run, Home], 2..3));
        stack.leave_home();
        assert_eq!(layers(&stack), [Home, Page, Run]);
        stack.go_home();
        stack.open(screens(&[Run]));
        assert_eq!(layers(&stack), [Home, Run]);
    }

    #[test]
    fn the_screens_of_a_covered_run_cannot_be_reached() {
        let mut stack = stack(&[Home, Run]);
        stack.push(Box::new(Blank::<1>(View)));
        stack.open_over(screens(&[Run]));
        assert!(stack.get::<Blank<1>>().is_none() && stack.get_mut::<Blank<1>>().is_none());
        stack.close_run();
        assert!(stack.get::<Blank<1>>().is_some() && stack.top_is::<Blank<1>>());
    }
}
