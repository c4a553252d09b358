//! One module per subcommand, except for `list`, which holds the `experiments`, `lessons`,
//! `classes` and `scenarios` commands.

pub(crate) mod audit;
pub(crate) mod check;
pub(crate) mod completions;
pub(crate) mod design;
pub(crate) mod effects;
pub(crate) mod experiment;
pub(crate) mod glossary;
pub(crate) mod grade;
pub(crate) mod handout;
pub(crate) mod lab;
pub(crate) mod lattice;
pub(crate) mod learn;
pub(crate) mod link;
pub(crate) mod list;
pub(crate) mod man;
pub(crate) mod matrix;
pub(crate) mod mechanisms;
pub(crate) mod new;
pub(crate) mod notes;
pub(crate) mod oncall;
pub(crate) mod present;
pub(crate) mod protocols;
pub(crate) mod render;
pub(crate) mod replay;
pub(crate) mod review;
pub(crate) mod run;
pub(crate) mod sweep;
pub(crate) mod tolerance;
