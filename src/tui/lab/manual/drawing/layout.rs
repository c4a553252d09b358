//! Divides the body of manual mode between the picture, the nodes' state and the script.
//!
//! The picture is the sequence diagram or the stage. The state is a table or a chart of what each
//! node stores, with a title and a caption. A wide screen has a column beside the picture, and a
//! narrow one has rows beneath it:
//!
//! ```text
//! picture  title        picture
//!          state        title    script
//!          caption      state
//!          script       caption
//! ```
//!
//! The *stage* draws the nodes as cards. In a sequence diagram, each node has a vertical
//! *lifeline*, and the *pitch* is the distance between two of them.

use faultlab_protocols::protocols::common::diagram::Diagram;
use ratatui::layout::Rect;

use crate::tui::overview::cluster::manual::{StateSize, state_size};
use crate::tui::widgets::paragraphs::{split_top, wrapped};

/// The columns between two parts that are side by side.
const GAP: u16 = 2;
/// The distance between lifelines at which most message names fit on their arrows.
const PITCH_MIN: u16 = 14;
/// The distance at which all of them do.
const PITCH_PREFERRED: u16 = 22;
/// The least width of the column beside the picture, so that sentences read well in it.
const SIDE_WIDTH_MIN: u16 = 36;
/// The columns that the side column may have beyond those that the state needs.
const SIDE_SLACK: u16 = 12;
const SCRIPT_WIDTH_MIN: u16 = 20;
/// The rows that the side column keeps for the caption, so that the script seldom moves.
const CAPTION_ROWS_MIN: u16 = 3;
/// If the picture would be lower than this, it gets the whole body.
const PICTURE_HEIGHT_MIN: u16 = 6;
/// The height that the picture gets before the state gets a title or a caption.
const PICTURE_HEIGHT_PREFERRED: u16 = 9;

/// The area of each part. It is empty if the part is not shown.
#[derive(Debug, Default)]
pub(super) struct Body {
    pub picture: Rect,
    /// The title, the body and the caption of the nodes' state.
    pub title: Rect,
    pub state: Rect,
    pub caption: Rect,
    pub script: Rect,
}

/// What the nodes' state needs room for.
struct StateNeeds<'a> {
    /// The least width, which is never below `SIDE_WIDTH_MIN`.
    width: u16,
    /// The width if each node's role is shown too.
    width_with_roles: u16,
    height: u16,
    title: &'a str,
    caption: &'a str,
}

impl Body {
    /// `picture_width` returns the width that the picture needs for a distance between lifelines.
    pub(crate) fn arrange(
        state: Option<&Diagram>,
        node_count: usize,
        picture_width: impl Fn(u16) -> u16,
        area: Rect,
    ) -> Body {
        let StateSize { size, width_with_roles } = state_size(state, node_count);
        let needs = StateNeeds {
            width: size.width.max(SIDE_WIDTH_MIN),
            width_with_roles,
            height: size.height,
            title: state.map_or("", |diagram| &diagram.title),
            caption: state.map_or("", |diagram| &diagram.caption),
        };

        // Use a side column if the state fits beside the narrowest picture. The column gets more
        // than the state needs only after the picture has reached its preferred width.
        let room_beside = |pitch: u16| area.width.saturating_sub(GAP + picture_width(pitch));
        if needs.width <= room_beside(PITCH_MIN) {
            let width_max = width_with_roles.max(SIDE_WIDTH_MIN) + SIDE_SLACK;
            let side_width = room_beside(PITCH_PREFERRED).min(width_max).max(needs.width);
            return Body::side_by_side(&needs, side_width, area);
        }
        if area.height < needs.height + PICTURE_HEIGHT_MIN {
            return Body { picture: area, ..Body::default() };
        }
        Body::stacked(&needs, area)
    }

    fn side_by_side(needs: &StateNeeds<'_>, side_width: u16, area: Rect) -> Body {
        let picture = Rect { width: area.width - side_width - GAP, ..area };
        let mut side = Rect { x: area.right() - side_width, width: side_width, ..area };

        let title = take_top(&mut side, text_height(needs.title, side_width));
        let state = take_top(&mut side, needs.height);
        take_top(&mut side, 1);
        let caption_height = text_height(needs.caption, side_width).max(CAPTION_ROWS_MIN);
        let caption = take_top(&mut side, caption_height);
        take_top(&mut side, 1);
        Body { picture, title, state, caption, script: side }
    }

    /// Puts the state beneath the picture. The script goes beside the state if it fits there, and
    /// otherwise into one row at the bottom.
    fn stacked(needs: &StateNeeds<'_>, area: Rect) -> Body {
        let fits_beside_script = |width: u16| width + GAP + SCRIPT_WIDTH_MIN <= area.width;
        // Show the nodes' roles only if that leaves the script four columns more than its minimum.
        let has_room_for_roles = fits_beside_script(needs.width_with_roles + 4);
        let wanted_width = if has_room_for_roles { needs.width_with_roles } else { needs.width };
        let is_script_beside = fits_beside_script(wanted_width);
        let state_width = if is_script_beside { wanted_width } else { area.width };

        // Hand out the rows that the state and the picture leave, in order of importance.
        let mut spare = area.height.saturating_sub(needs.height + PICTURE_HEIGHT_PREFERRED);
        let script_height = if is_script_beside { 0 } else { allot(&mut spare, 1) };
        let caption_height = allot(&mut spare, text_height(needs.caption, area.width));
        let title_height = allot(&mut spare, text_height(needs.title, area.width));
        let is_tall = area.height > needs.height + 2 * PICTURE_HEIGHT_PREFERRED;
        let gap = if is_tall { allot(&mut spare, 1) } else { 0 };
        let height_beneath = gap + title_height + needs.height + caption_height + script_height;

        let mut unused = area;
        let picture = take_top(&mut unused, area.height - height_beneath);
        take_top(&mut unused, gap);
        let state_rows = take_top(&mut unused, title_height + needs.height);
        let caption = take_top(&mut unused, caption_height);
        let (title, state) = split_top(Rect { width: state_width, ..state_rows }, title_height);

        let script = if script_height > 0 {
            unused
        } else {
            let x = (state_rows.x + state_width + GAP).min(state_rows.right());
            Rect { x, width: state_rows.right() - x, ..state_rows }
        };
        Body { picture, title, state, caption, script }
    }
}

fn text_height(text: &str, width: u16) -> u16 {
    if text.is_empty() { 0 } else { wrapped(text, width.into()).len() as u16 }
}

/// Removes rows from the top of `area`, and returns them.
fn take_top(area: &mut Rect, rows: u16) -> Rect {
    let (top, below) = split_top(*area, rows);
    *area = below;
    top
}

/// Takes all of the `wanted` rows from `spare`, or none if it has too few. Returns how many it
/// took.
fn allot(spare: &mut u16, wanted: u16) -> u16 {
    if wanted > *spare {
        return 0;
    }
    *spare -= wanted;
    wanted
}
