//! Aligns rows of text in columns, by their display width.

use unicode_width::UnicodeWidthStr;

use super::text_layout::{WIDTH, wrap_hanging};
use crate::tui::widgets::styled_row::padded;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Align {
    Left,
    Right,
    /// Aligned left, and wrapped at `WIDTH`. Only for the last column.
    Wrapped,
}

/// The layout of a table. Its rows must all have the same number of cells.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Table<'a> {
    /// The alignment of each column. The last applies to any further columns too.
    pub align: &'a [Align],
    pub indent: usize,
    /// The space between two columns.
    pub gap: usize,
}

impl<'a> Table<'a> {
    pub(crate) const fn new(align: &'a [Align]) -> Table<'a> {
        Table { align, indent: 0, gap: 2 }
    }

    pub(crate) fn text<Cell: AsRef<str>>(&self, rows: &[impl AsRef<[Cell]>]) -> String {
        self.lines(rows).concat()
    }

    /// Returns the text of each row, with its line break, for a caller that adds lines between
    /// them.
    pub(crate) fn lines<Cell: AsRef<str>>(&self, rows: &[impl AsRef<[Cell]>]) -> Vec<String> {
        let rows = borrow_cells(rows);
        let columns = self.columns(&rows);
        rows.iter().map(|row| self.line(row, &columns)).collect()
    }

    /// Lays out as many tables as it takes to stay within `WIDTH`. Each repeats the first
    /// `key_count` columns, and omits the rows that are blank in its other columns.
    pub(crate) fn split<Cell: AsRef<str>>(
        &self,
        rows: &[impl AsRef<[Cell]>],
        key_count: usize,
    ) -> Vec<String> {
        let rows = borrow_cells(rows);
        let columns = self.columns(&rows);
        // A table of nothing but keys must still be shown.
        let key_count = key_count.min(columns.len().saturating_sub(1));
        let (keys, mut remaining) = columns.split_at(key_count);
        let mut tables = Vec::new();
        while !remaining.is_empty() {
            // Take at least one column, even if it is too wide, so that the loop ends.
            let count = self.count_fitting(keys, remaining).max(1);
            let (values, rest) = remaining.split_at(count);
            let shown = [keys, values].concat();
            let filled = rows
                .iter()
                .filter(|row| values.iter().any(|column| !row[column.index].trim().is_empty()));
            tables.push(filled.map(|row| self.line(row, &shown)).collect());
            remaining = rest;
        }
        tables
    }

    /// Returns how many of the `values` columns fit beside the `keys`.
    fn count_fitting(&self, keys: &[Column], values: &[Column]) -> usize {
        let mut start = self.indent + keys.iter().map(|key| key.width + self.gap).sum::<usize>();
        for (count, column) in values.iter().enumerate() {
            if start + column.width > WIDTH {
                return count;
            }
            start += column.width + self.gap;
        }
        values.len()
    }

    fn columns(&self, rows: &[Vec<&str>]) -> Vec<Column> {
        let column = |index: usize| Column {
            index,
            width: rows.iter().map(|row| row[index].width()).max().unwrap_or(0),
            align: self.align.get(index).or(self.align.last()).copied().unwrap_or(Align::Left),
        };
        (0..rows.first().map_or(0, Vec::len)).map(column).collect()
    }

    fn line(&self, row: &[&str], columns: &[Column]) -> String {
        let mut line = " ".repeat(self.indent);
        for column in columns {
            let cell = row[column.index];
            match column.align {
                Align::Left => line += &padded(cell, column.width),
                Align::Right => line += &(" ".repeat(column.width - cell.width()) + cell),
                Align::Wrapped => return wrap_hanging(&line, cell),
            }
            line += &" ".repeat(self.gap);
        }
        format!("{}\n", line.trim_end())
    }
}

#[derive(Clone, Copy)]
struct Column {
    /// The position of its cell in a row.
    index: usize,
    width: usize,
    align: Align,
}

fn borrow_cells<'a, Cell: AsRef<str> + 'a>(rows: &'a [impl AsRef<[Cell]>]) -> Vec<Vec<&'a str>> {
    rows.iter().map(|row| row.as_ref().iter().map(Cell::as_ref).collect()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_as_wide_as_they_need() {
        let rows = [["name", "ms"], ["a", "1.500"], ["日本語", "1234.6"], ["c", "-"]];
        let text = Table::new(&[Align::Right]).text(&rows);
        assert_eq!(text, "  name      ms\n     a   1.500\n日本語  1234.6\n     c       -\n");
    }

    #[test]
    fn a_wide_table_is_split_and_repeats_its_keys() {
        let wide = "x".repeat(WIDTH - 3);
        let tables = Table::new(&[Align::Left]).split(&[["a", &wide, "1"], ["b", "", "2"]], 1);
        assert_eq!(tables, [format!("a  {wide}\n"), "a  1\nb  2\n".to_owned()]);
        assert_eq!(Table::new(&[Align::Left]).split(&[["a"], ["b"]], 1), ["a\nb\n"]);
    }
}
