//! Converts a drawn frame to SVG or HTML, and several to an animation or a recording.

#[cfg(feature = "terminal")]
pub(crate) mod animation;
#[cfg(feature = "terminal")]
pub(crate) mod asciicast;
pub(crate) mod html;
pub mod svg;
mod svg_glyphs;
