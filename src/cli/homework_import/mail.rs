//! Reads saved email. Each message is a submission by its sender.

use std::path::Path;

use itertools::Itertools;
use mail_parser::mailbox::mbox::MessageIterator;
use mail_parser::{MessageParser, MessagePart, MessageRef, PartKind, html_to_text};

use super::{Order, Student, Submission, Work, decode, own_file, tokens};

/// How mail programs translate `From` in the header of a message that they repeat.
const FROM_FIELDS: [&str; 10] =
    ["From", "Von", "De", "Da", "Van", "Fra", "Från", "Od", "От", "发件人"];

#[derive(Clone, Copy, Debug)]
pub(super) enum Format {
    Message,
    Mailbox,
}

impl Format {
    pub(crate) fn of(path: &Path) -> Option<Format> {
        // Apple Mail exports a folder with a file that is called just `mbox`.
        let ending = path.extension().or(path.file_name())?.to_ascii_lowercase();
        match ending.to_str()? {
            "eml" => Some(Format::Message),
            "mbox" => Some(Format::Mailbox),
            _ => None,
        }
    }
}

/// Reads the messages of the file that is called `file`.
pub(super) fn read(bytes: &[u8], format: Format, file: &str) -> Result<Vec<Submission>, String> {
    let mut submissions = Vec::new();
    match format {
        Format::Message => add_message(bytes, file, &mut submissions),
        Format::Mailbox => {
            for (number, message) in (1..).zip(MessageIterator::new(bytes)) {
                let message = message.map_err(|error| error.to_string())?;
                let place = format!("message {number} of {file}");
                add_message(message.contents(), &place, &mut submissions);
            }
        }
    }
    if submissions.is_empty() {
        return Err("the mailbox has no message; expected lines that start with `From `".to_owned());
    }
    Ok(submissions)
}

fn add_message(bytes: &[u8], place: &str, submissions: &mut Vec<Submission>) {
    let Some(parsed) = MessageParser::new().parse(bytes) else {
        let works = vec![Work::Unreadable("it is not an email message".to_owned())];
        return submissions.extend(submissions_of(None, works, place));
    };
    // A message that is forwarded as an attachment belongs to its own sender.
    for message in parsed.messages() {
        let works = works_in(message);
        let forwards = message.parts().any(|part| matches!(part.kind(), PartKind::Message(_)));
        if !forwards || works != [Work::Nothing] {
            submissions.extend(submissions_of(Some(message), works, place));
        }
    }
}

fn submissions_of(
    message: Option<MessageRef<'_>>,
    works: Vec<Work>,
    place: &str,
) -> Vec<Submission> {
    let sender = message.and_then(|message| message.from()?.first());
    let address = sender.and_then(|sender| sender.address());
    let name = sender.and_then(|sender| sender.name()).or(address).unwrap_or(place);
    let student = Student { name: name.to_owned(), id: address.unwrap_or_default().to_owned() };
    let date = message.and_then(|message| message.date());
    let order = date.map(|date| Order::of_mail(date.to_timestamp()));

    let submission = |work| Submission {
        student: student.clone(),
        work,
        place: place.to_owned(),
        order: order.clone(),
        is_listed: false,
    };
    works.into_iter().map(submission).collect()
}

/// Lists the different runs in a message's text and attachments, or else says what it has instead.
fn works_in(message: MessageRef<'_>) -> Vec<Work> {
    let body = message.text_body().map(unquoted_plain_text).join("\n");
    let (own_text, earlier_message) = split_at_earlier_message(&body);
    let mut texts = vec![own_text.to_owned()];
    // The text of a link may be there without its address, which only the HTML version has.
    if tokens::find(own_text).is_empty() && earlier_message.is_empty() {
        texts.extend(message.html_body().map(unquoted_text));
    }
    // A reply repeats the subject of another sender.
    if message.in_reply_to().is_none() {
        texts.extend(message.subject().map(str::to_owned));
    }
    for attachment in message.attachments() {
        if !matches!(attachment.kind(), PartKind::Message(_)) {
            texts.extend(decode(&attachment.decoded()));
        }
    }
    texts.retain(|text| own_file::is_saved_by_lab(text) || !tokens::find(text).is_empty());

    let mut works = Vec::new();
    for text in texts {
        // An assistant may have sent the list of a whole class.
        let is_owner_certain = false;
        for work in own_file::read(&text, is_owner_certain) {
            if !works.contains(&work) {
                works.push(work);
            }
        }
    }
    if !works.is_empty() {
        works
    } else if tokens::find(earlier_message).is_empty() {
        vec![Work::Nothing]
    } else {
        let why = "its token is in a message that it quotes or forwards; ask for the original";
        vec![Work::Unreadable(why.to_owned())]
    }
}

/// Splits a body where it repeats another message without marking its lines, as Outlook's replies
/// and inline forwards do. That part begins with a copy of the message's header.
fn split_at_earlier_message(body: &str) -> (&str, &str) {
    let mut lines = body.lines().filter(|line| !line.trim().is_empty()).tuple_windows();
    let header = lines.find(|(line, next)| {
        let field = line.split_once(':').map(|(field, _)| field.trim_matches([' ', '*', '\u{a0}']));
        field.is_some_and(|field| FROM_FIELDS.contains(&field)) && next.contains(':')
    });
    let start = header.and_then(|(line, _)| body.substr_range(line));
    body.split_at(start.map_or(body.len(), |line| line.start))
}

fn unquoted_plain_text(part: MessagePart<'_>) -> String {
    let text = unquoted_text(part);
    if matches!(part.kind(), PartKind::Html) { html_to_text(&text) } else { text }
}

/// Returns a part of the body without what it quotes, because the sender did not write that.
fn unquoted_text(part: MessagePart<'_>) -> String {
    let text = part.text().unwrap_or_default();
    if !matches!(part.kind(), PartKind::Html) {
        return text.lines().filter(|line| !line.starts_with('>')).join("\n");
    }
    let Some((before, quote)) = text.split_once("<blockquote") else { return text.into_owned() };
    let after = quote.rsplit_once("</blockquote>").map_or("", |(_, after)| after);
    format!("{before}{after}")
}
