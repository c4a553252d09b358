//! Reads the items that a source file declares.

use std::collections::{BTreeMap, BTreeSet};

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use syn::visit::{self, Visit};
use syn::{Ident, ImplItem, Type, Visibility};

#[derive(Clone, PartialEq)]
pub enum Kind {
    /// A struct, enum, trait or alias. A signature can show it without any crate naming it.
    Type,
    /// A named field of the struct with this name.
    Field(String),
    /// A function, method, constant or static.
    Value,
}

pub struct Item {
    pub name: String,
    pub kind: Kind,
    pub line: usize,
    /// The byte offset of its `pub`. A private alias has none, but still shows what it stands for.
    pub keyword: Option<usize>,
    /// The names in its signature.
    pub shows: BTreeSet<String>,
}

#[derive(Default)]
pub struct Declarations {
    pub items: Vec<Item>,
    /// For each type, the names in the associated types of its trait implementations.
    pub associated: BTreeMap<String, BTreeSet<String>>,
    /// The original of each name that `use … as` gives.
    pub renamed: BTreeMap<String, String>,
}

/// Collects the names in a signature.
#[derive(Default)]
struct Names(BTreeSet<String>);

impl Visit<'_> for Names {
    fn visit_path_segment(&mut self, segment: &syn::PathSegment) {
        self.0.insert(segment.ident.to_string());
        visit::visit_path_segment(self, segment);
    }

    fn visit_block(&mut self, _: &syn::Block) {}
}

fn names(visit: impl FnOnce(&mut Names)) -> BTreeSet<String> {
    let mut names = Names::default();
    visit(&mut names);
    names.0
}

impl Declarations {
    pub fn read(text: &str) -> syn::Result<Declarations> {
        let mut declarations = Declarations::default();
        declarations.visit_file(&syn::parse_file(text)?);
        Ok(declarations)
    }

    fn add(&mut self, visibility: &Visibility, name: &Ident, kind: Kind, shows: BTreeSet<String>) {
        let keyword = match visibility {
            Visibility::Public(keyword) => Some(keyword.span.byte_range().start),
            _ => None,
        };
        let line = name.span().start().line;
        self.items.push(Item { name: name.to_string(), kind, line, keyword, shows });
    }

    fn add_struct(&mut self, item: &syn::ItemStruct) {
        let mut shows = names(|names| names.visit_generics(&item.generics));
        for field in &item.fields {
            let in_field = names(|names| names.visit_type(&field.ty));
            match (&field.ident, &field.vis) {
                (Some(name), _) => {
                    self.add(&field.vis, name, Kind::Field(item.ident.to_string()), in_field);
                }
                // The compiler reports `Span(5)` as a use of the struct, and not of its field.
                (None, Visibility::Public(_)) => shows.extend(in_field),
                _ => {}
            }
        }
        self.add(&item.vis, &item.ident, Kind::Type, shows);
    }

    fn add_impl(&mut self, block: &syn::ItemImpl) {
        let Type::Path(path) = &*block.self_ty else { return };
        let Some(owner) = path.path.segments.last() else { return };
        for member in &block.items {
            let shows = names(|names| names.visit_impl_item(member));
            match member {
                ImplItem::Fn(item) => self.add(&item.vis, &item.sig.ident, Kind::Value, shows),
                ImplItem::Const(item) => {
                    let shows = names(|names| names.visit_type(&item.ty));
                    self.add(&item.vis, &item.ident, Kind::Value, shows);
                }
                ImplItem::Type(_) => {
                    self.associated.entry(owner.ident.to_string()).or_default().extend(shows);
                }
                _ => {}
            }
        }
    }
}

impl Visit<'_> for Declarations {
    fn visit_item(&mut self, item: &syn::Item) {
        let whole = || names(|names| names.visit_item(item));
        let of_type = |ty: &Type| names(|names| names.visit_type(ty));
        match item {
            syn::Item::Fn(item) => self.add(&item.vis, &item.sig.ident, Kind::Value, whole()),
            syn::Item::Const(item) => {
                self.add(&item.vis, &item.ident, Kind::Value, of_type(&item.ty));
            }
            syn::Item::Static(item) => {
                self.add(&item.vis, &item.ident, Kind::Value, of_type(&item.ty));
            }
            syn::Item::Enum(item) => self.add(&item.vis, &item.ident, Kind::Type, whole()),
            syn::Item::Trait(item) => self.add(&item.vis, &item.ident, Kind::Type, whole()),
            syn::Item::Type(item) => self.add(&item.vis, &item.ident, Kind::Type, whole()),
            syn::Item::Struct(item) => self.add_struct(item),
            syn::Item::Impl(block) => self.add_impl(block),
            _ => visit::visit_item(self, item),
        }
    }

    fn visit_use_rename(&mut self, import: &syn::UseRename) {
        self.renamed.insert(import.rename.to_string(), import.ident.to_string());
    }
}

/// Adds the structs that are built as `Name { field, ..base }`, which needs all their fields but
/// names only some. This reads tokens, so that it also looks inside calls of macros.
pub fn find_struct_updates(tokens: TokenStream, found: &mut BTreeSet<String>) {
    let mut previous = None;
    for token in tokens {
        if let TokenTree::Group(group) = &token {
            if let Some(TokenTree::Ident(name)) = &previous
                && group.delimiter() == Delimiter::Brace
                && has_base(group.stream())
            {
                found.insert(name.to_string());
            }
            find_struct_updates(group.stream(), found);
        }
        previous = Some(token);
    }
}

fn has_base(fields: TokenStream) -> bool {
    let mark = |token| match token {
        TokenTree::Punct(mark) => mark.as_char(),
        _ => 'x',
    };
    let marks: String = fields.into_iter().map(mark).collect();
    let marks = format!(",{marks}");
    marks.contains(",..x") || marks.contains(",..*")
}
