//! Tests that every student is read with their own tokens, or that the file is refused.

use std::cmp::Ordering;
use std::fmt::Write;

use clap::Parser;
use faultlab_lab::replay::token;
use itertools::Itertools;
use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};

use super::*;

#[derive(Parser)]
struct Options {
    #[command(flatten)]
    columns: ChosenColumns,
}

/// Returns a token whose data is random, because nothing here replays it.
fn token(seed: u64) -> String {
    let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
    let data: Vec<u8> = (0..120 + seed % 3).map(|_| random.random()).collect();
    token::wrap(&data)
}

/// Writes files to a new folder, and reads the one at `argument` in it.
fn read_files(files: &[(String, Vec<u8>)], argument: &str, options: &str) -> Result<Class, String> {
    let folder = tempfile::tempdir().expect("a temporary folder");
    for (name, bytes) in files {
        let path = folder.path().join(name);
        std::fs::create_dir_all(path.parent().expect("it is in the folder")).expect("a folder");
        std::fs::write(path, bytes).expect("a file");
    }
    let options = Options::parse_from(["grade"].into_iter().chain(options.split_whitespace()));
    read(&[folder.path().join(argument)], &options.columns)
}

fn read_file(name: &str, bytes: impl Into<Vec<u8>>, options: &str) -> Result<Class, String> {
    read_files(&[(name.to_owned(), bytes.into())], name, options)
}

/// Formats a class as `Ada=A | Eve`, where A, B and C are the tokens of the seeds 0, 1 and 2.
fn summary(class: &Class) -> String {
    let describe = |Submission { student, work, .. }: &Submission| {
        let work = match work {
            Work::Nothing => "",
            Work::Unreadable(_) => "=unreadable",
            Work::Token(found) => {
                let seed = (0..3).position(|seed| token(seed) == *found);
                seed.map_or("=damaged", |seed| ["=A", "=B", "=C"][seed])
            }
        };
        format!("{}{work}", student.name)
    };
    class.submissions.iter().map(describe).join(" | ")
}

/// Replaces `$A` and the other names that `lists.txt` explains.
fn with_tokens(text: &str) -> String {
    let [a, b, c] = [0, 1, 2].map(token);
    let (first, rest) = a.split_at(a.len() / 3);
    let (second, third) = rest.split_at(a.len() / 3);
    let changed = format!("{}{}", if second.starts_with('x') { 'y' } else { 'x' }, &second[1..]);
    let parts = [("$A1", first), ("$A2", second), ("$A3", third), ("$AX", &changed)];
    let wholes = [("$A", &*a), ("$B", &b), ("$C", &c), ("\\t", "\t")];
    parts.iter().chain(&wholes).fold(text.to_owned(), |text, (name, to)| text.replace(name, to))
}

#[test]
fn lists_are_read_exactly_or_refused() {
    let mut wrong = Vec::new();
    for case in include_str!("lists.txt").split("\n== ").skip(1) {
        let (description, rest) = case.split_once('\n').expect("a list follows");
        let (results, list): (Vec<_>, Vec<_>) = rest.lines().partition(|line| line.contains("=> "));
        assert!(!results.is_empty(), "{description}");
        for (result, line_break) in results.iter().cartesian_product(["\n", "\r\n", "\r"]) {
            let (options, expected) = result.split_once("=> ").expect("it has one");
            let found = read_file("list.csv", with_tokens(&list.join(line_break)), options);
            let found = found.map(|class| summary(&class));
            let is_right = match expected.strip_prefix("refused: ") {
                Some(cause) => found.as_ref().is_err_and(|message| message.contains(cause)),
                None => found.as_deref() == Ok(expected),
            };
            if !is_right {
                wrong.push(format!("{description} {options}: {found:?}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn any_encoding_of_a_spreadsheet_is_read() {
    let list = |name: &str| with_tokens(&format!("Name;Token\r\n{name};$A\r\nEve;\r\n"));
    let utf16 = |text: String| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
    let legacy = |encoding: &'static encoding_rs::Encoding, text: String| {
        encoding.encode(&text).0.into_owned()
    };
    for (name, bytes) in [
        ("Zoë", format!("\u{feff}{}", list("Zoë")).into_bytes()),
        ("李明", utf16(format!("\u{feff}{}", list("李明")))),
        ("Müller", legacy(encoding_rs::WINDOWS_1252, list("Müller"))),
        ("Мария Иванова", legacy(encoding_rs::WINDOWS_1251, list("Мария Иванова"))),
        ("山田さくら", legacy(encoding_rs::SHIFT_JIS, list("山田さくら"))),
    ] {
        let class = read_file("list.csv", bytes, "").expect("it is a list");
        assert_eq!(summary(&class), format!("{name}=A | Eve"));
    }
}

#[test]
fn each_message_belongs_to_its_sender() {
    let base64 = |text: &str| data_encoding::BASE64_MIME.encode(with_tokens(text).as_bytes());
    let multipart = |kind: &str, parts: &[&str]| {
        let parts = parts.iter().map(|part| format!("--part\n{part}\n")).join("");
        format!("Content-Type: multipart/{kind};\n boundary=part\n\n{parts}--part--\n")
    };
    let link = "Content-Type: text/html\n\n<a href=\"https://example.org/#$A\">my run</a>";
    let attachment = format!(
        "Content-Type: application/octet-stream\nContent-Disposition: attachment\n\
         Content-Transfer-Encoding: base64\n\n{}",
        base64("$B")
    );
    let outlook = "<div>No luck.</div><hr><div><b>From:</b> Bob<br><b>Sent:</b> Friday</div>$B";
    let forwarded = "Content-Type: message/rfc822\n\nFrom: Bob <b@example.org>\n\n$B";
    let cases = [
        (
            "Content-Transfer-Encoding: quoted-printable\n\nHi,\n$A1=\n$A2\n$A3\nJ".to_owned(),
            "Jörg=A",
        ),
        (format!("Content-Transfer-Encoding: base64\n\n{}", base64("Mine: $A")), "Jörg=A"),
        (multipart("alternative", &["\n$A", link]), "Jörg=A"),
        (multipart("alternative", &["\nmy run", link]), "Jörg=A"),
        (multipart("mixed", &["\nIt is attached.", &attachment]), "Jörg=B"),
        (multipart("mixed", &["\nThis is Bob's.", forwarded]), "Bob=B"),
        ("\nHow did you do that?\n\nBob wrote:\n> $B".to_owned(), "Jörg"),
        ("Content-Type: text/html\n\nHow?<blockquote>$B</blockquote>".to_owned(), "Jörg"),
        ("\nNo luck.\n____\nFrom: Bob\nSent: Friday\n\n$B".to_owned(), "Jörg=unreadable"),
        ("\nNow: $A\n\nVon: Jörg\nGesendet: Freitag\n\nMine: $B".to_owned(), "Jörg=A"),
        (format!("Content-Type: text/html\n\n{outlook}"), "Jörg=unreadable"),
        (with_tokens("Subject: $A\n\nThat is it."), "Jörg=A"),
        ("\nMy group:\nAda $A\nBob $B".to_owned(), "Jörg=unreadable"),
    ];
    for (body, expected) in cases {
        let header = "Received: from a\n by b\nFrom: =?utf-8?q?J=C3=B6rg?= <j@example.org>\n";
        let message = with_tokens(&format!("{header}{body}"));
        assert_eq!(summary(&read_file("one.eml", &*message, "").expect("it is mail")), expected);

        let next = with_tokens("From c Tue Dec  1 10:15:00 2026\nFrom: cy@example.org\n\n$C\n");
        let mailbox = format!("From j Tue Dec  1 10:15:00 2026\n{message}\n\n{next}");
        let class = read_file("class.mbox", mailbox, "").expect("it is mail");
        assert_eq!(summary(&class), format!("{expected} | cy@example.org=C"));
    }
}

/// Compares the times of two rows, in a column that also has the `others`.
fn compare_times(first: &str, second: &str, others: &[&str]) -> Option<Ordering> {
    let times = [&[first, second], others].concat();
    let orders = Order::of_rows("list", &vec![""; times.len()], &times);
    orders[0].compare(&orders[1])
}

#[test]
fn times_are_ordered_only_if_every_reading_agrees() {
    for (earlier, later) in [
        ("2026-12-31 23:59:59 UTC", "2027-01-01 00:00:00 UTC"),
        ("2027-01-04T09:00:00.5Z", "2027-01-04T10:00:00Z"),
        ("2027/01/04 12:30:00 PM GMT+1", "2027/01/04 1:00:00 PM GMT+1"),
        ("2027/03/20 9:00:00 AM GMT+1", "2027/03/29 8:00:00 AM GMT+2"),
        ("12/30/26 9:15", "1/2/27 8:00"),
        ("1/4/2027 9:15:00", "1/7/2027 10:30:00"),
        ("30.12.2026 10:00", "02.01.2027 09:00"),
        ("Wednesday, 30 December 2026, 9:15 AM", "Monday, 4 January 2027, 8:00 AM"),
        ("9 December 2026  11:15 AM", "10 December 2026  10:15 AM"),
        ("Dec 30, 2026", "Jan 4, 2027"),
        ("46394.4375", "46394.5"),
    ] {
        assert_eq!(compare_times(earlier, later, &["-"]), Some(Ordering::Less), "{earlier}");
        assert_eq!(compare_times(later, earlier, &[""]), Some(Ordering::Greater), "{earlier}");
    }
    for (first, second) in [
        ("1/2/2027 10:00", "2/1/2027 10:00"),
        ("2027-01-04", "2027-01-04"),
        ("2027-01-04 10:00 +0100", "2027-01-04 09:30 -0500"),
        ("2027/01/04 12:30:00 p. m.", "2027/01/04 1:00:00 p. m."),
        ("4 janvier 2027", "7 janvier 2027"),
    ] {
        assert_eq!(compare_times(first, second, &[]), None, "{first}");
    }
    // Another row shows which number is the day.
    assert_eq!(compare_times("1/2/2027", "2/1/2027", &["1/13/2027"]), Some(Ordering::Less));
    assert_eq!(compare_times("1/2/2027", "2/1/2027", &["13/1/2027"]), Some(Ordering::Greater));
}

/// A student of a random class.
struct Member {
    name: String,
    token: Option<String>,
}

struct Writer(Xoshiro256PlusPlus);

impl Writer {
    fn pick<'a>(&mut self, choices: &[&'a str]) -> &'a str {
        choices.choose(&mut self.0).expect("there is a choice")
    }

    /// Makes students with different names, of whom at least one has a token.
    fn class(&mut self) -> Vec<Member> {
        let first = ["Ada", "Zoë", "李", "Hi", "No", "Jean-Luc", "FLORA", "April", "J. R."];
        let last = ["O'Neil", "de la Cruz", "Best", "Müller", "Li, Jr.", "Table", "明", "Name"];
        let mut names: Vec<_> = first.iter().cartesian_product(last).collect();
        names.shuffle(&mut self.0);
        names.truncate(self.0.random_range(2..9));
        let mut class = Vec::new();
        for (first, last) in names {
            let has_token = class.is_empty() || self.0.random_bool(0.7);
            let token = has_token.then(|| token(self.0.random()));
            class.push(Member { name: format!("{first} {last}"), token });
        }
        class.shuffle(&mut self.0);
        class
    }

    /// Writes a student's token, perhaps as a link, and perhaps wrapped with `line_break`.
    fn answer(&mut self, member: &Member, line_break: &str) -> String {
        let Some(token) = &member.token else { return String::new() };
        let width = if self.0.random() { token.len() } else { self.0.random_range(1..100) };
        let mut pieces = token.as_bytes().chunks(width).map(String::from_utf8_lossy);
        format!("{}{}", self.pick(&["", "", "https://example.org/#"]), pieces.join(line_break))
    }

    fn table(&mut self, class: &[Member]) -> String {
        let separator = self.pick(&[",", ";", "\t"]).as_bytes()[0];
        let mut columns = [0, 1, 2, 3];
        columns.shuffle(&mut self.0);
        let name = self.pick(&["Name", "Full name", "Student", "What is your name?"]);
        let token = self.pick(&["Token", "Online text", "71: Your run, please"]);
        let mut rows = vec![[name, token, "Note", "Timestamp"].map(str::to_owned)];
        for member in class {
            let remarks = ["", "late", "a, b; c | d", "x=", "say \"hi\"", "two\nlines", "Bob Ross"];
            let remark = self.pick(&remarks).repeat(self.0.random_range(1..4));
            let line_break = self.pick(&["\n", " ", "<br>", "</p><p>"]);
            let answer = self.answer(member, line_break);
            rows.push([member.name.clone(), answer, remark, "2027-01-04 10:00".to_owned()]);
        }

        let style =
            if self.0.random() { csv::QuoteStyle::Always } else { csv::QuoteStyle::Necessary };
        let mut builder = csv::WriterBuilder::new();
        let mut writer = builder.delimiter(separator).quote_style(style).from_writer(Vec::new());
        for row in rows {
            writer.write_record(columns.map(|column| &row[column])).expect("it is in memory");
        }
        let table = String::from_utf8(writer.into_inner().expect("it is in memory")).expect("text");
        format!("{}{table}", self.pick(&["", "\u{feff}", "Homework 1\n\n"]))
    }

    fn markdown(&mut self, class: &[Member]) -> String {
        let mut text = "| Name | Token |\n|---|:-:|\n".to_owned();
        for member in class {
            let _ = writeln!(text, "| {} | {} |", member.name, self.answer(member, "<br>"));
        }
        text
    }

    fn lines(&mut self, class: &[Member]) -> String {
        let separator = self.pick(&[" ", ": ", " - ", "\t", "    "]);
        let line =
            |member: &Member| format!("{}{separator}{}\n", member.name, self.answer(member, "\n"));
        class.iter().map(line).collect()
    }

    fn mailbox(&mut self, class: &[Member]) -> String {
        let mut text = String::new();
        for (number, member) in class.iter().enumerate() {
            let name = &member.name;
            let answer = self.answer(member, "\n");
            text += "From x Tue Dec  1 10:15:00 2026\n";
            let _ = write!(text, "From: \"{name}\"\n <{number}@example.org>\n\nHi Grace,\n");
            let _ = write!(text, "{answer}\nThanks\n\n> For example, {}\n\n", token(0));
        }
        text
    }

    /// Saves a class in a random form. Returns the files, of which the first names the argument.
    fn files(&mut self, class: &[Member]) -> Vec<(String, String)> {
        let single = |name: &str, text| vec![(name.to_owned(), text)];
        match self.0.random_range(0..7) {
            0..=2 => single("class.csv", self.table(class)),
            3 => single("class.md", self.markdown(class)),
            4 => single("class.txt", self.lines(class)),
            5 => single("class.mbox", self.mailbox(class)),
            _ => {
                let file = |(id, member): (usize, &Member)| {
                    let folder = format!("{}_{id}_assignsubmission_onlinetext", member.name);
                    let text = format!("<p>{}</p>", self.answer(member, "<br />"));
                    (format!("class/{folder}/onlinetext.html"), text)
                };
                class.iter().enumerate().map(file).collect()
            }
        }
    }
}

/// Reads a random class. With `is_damaged`, one quote or separator is inserted first,
/// where a teacher's hand could slip: at the start or end of a token.
fn check_random_class(seed: u64, is_damaged: bool) -> bool {
    let mut writer = Writer(Xoshiro256PlusPlus::seed_from_u64(seed));
    let class = writer.class();
    let mut files = writer.files(&class);
    let (name, text) = &mut files[0];
    let argument = name.split('/').next().expect("a name").to_owned();
    if is_damaged && let Some(found) = tokens::find(text).choose(&mut writer.0) {
        let place = if writer.0.random() { found.range.start } else { found.range.end };
        text.insert_str(place, writer.pick(&["\"", ",", ";", "\t", "|"]));
    }
    let context = format!("seed {seed}:\n{text}");

    let line_break = writer.pick(&["\n", "\r\n"]);
    let files: Vec<_> = files
        .into_iter()
        .map(|(name, text)| (name, text.replace('\n', line_break).into()))
        .collect();
    let read = match read_files(&files, &argument, "") {
        Ok(read) => read,
        Err(_) if is_damaged => return false,
        Err(message) => panic!("{message}\n{context}"),
    };
    let pair = |submission: Submission| match submission.work {
        Work::Token(token) => (submission.student.name, Some(token)),
        _ => (submission.student.name, None),
    };
    let found: Vec<_> = read.submissions.into_iter().map(pair).sorted().collect();
    let expected: Vec<_> =
        class.into_iter().map(|member| (member.name, member.token)).sorted().collect();
    assert_eq!(found, expected, "{context}");
    true
}

#[test]
#[ignore = "slow"]
fn no_student_is_dropped_invented_or_given_the_token_of_another() {
    for seed in 0..1_000 {
        check_random_class(seed, false);
    }
}

#[test]
#[ignore = "slow"]
fn a_stray_quote_or_separator_changes_nothing_or_is_refused() {
    let read = (0..1_000).filter(|seed| check_random_class(*seed, true)).count();
    assert!((150..970).contains(&read), "{read} of the lists were read");
}
