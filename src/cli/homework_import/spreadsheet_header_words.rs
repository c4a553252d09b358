//! The words that identify headers, titles and remarks, in the common languages of spreadsheets and
//! learning platforms. Each list is lower case and separated by spaces.

/// What a column contains, according to its heading.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Column {
    FirstName,
    LastName,
    Email,
    Id,
    Token,
    /// A known column that does not identify the student, such as a timestamp.
    Other,
    Name,
}

/// The keywords that identify each kind of column heading. The first match wins, so `First name` is
/// not a `Name`.
const HEADING_KEYWORDS: [(Column, &str); 7] = [
    (
        Column::FirstName,
        "first firstname given forename vorname prénom prenom voornaam imię förnamn fornavn \
         etunimi jméno имя 名",
    ),
    (
        Column::LastName,
        "last lastname surname family nachname familienname famille apellido apellidos cognome \
         sobrenome apelido achternaam nazwisko efternamn etternavn efternavn sukunimi příjmení \
         soyadı фамилия 姓",
    ),
    (
        Column::Email,
        "email mail mailadresse courriel correo electrónico username user login sis netid \
         benutzername почта 邮箱 メールアドレス",
    ),
    (
        Column::Id,
        "id identifier number nr matrikelnummer matriculation matricule matrícula matricola \
         kennung 学号 学籍番号",
    ),
    (
        Column::Token,
        "token tokens replay word link url submission solution answer response online text \
         abgabe lösung antwort jeton lien réponse enlace respuesta risposta resposta токен \
         ссылка 作业 提出",
    ),
    (
        Column::Other,
        "timestamp time date start completion modified status grade score points section group \
         team course class comment comments feedback notes tutor teacher assignment file \
         zeitstempel datum gruppe horodateur fecha",
    ),
    (
        Column::Name,
        "name names fullname student students participant pupil learner author who nom nombre \
         nome naam namn navn nimi schüler schülerin studierende teilnehmer étudiant élève \
         alumno estudiante studente aluno фио студент 姓名 名字 氏名 名前 이름 성명",
    ),
];
/// Filler words that are ignored when a column heading is classified.
const FILLERS: &str = "full display preferred your my the of and what is s please enter paste \
                       here address e in de di del y et und i dein ihr vollständiger adresse \
                       complet completo votre tu dirección indirizzo endereço";
/// Words that start a submission status or remark, such as `late`.
const REMARK_WORDS: &str = "submitted late missing absent excused sick none nothing not no yes did \
                       didn't has n/a na null true false ok done draft graded pending complete \
                       completed finished returned turned handed viewed anonymous abgegeben \
                       nicht fehlt verspätet rendu entregado";
/// Words that occur in titles and summary rows.
const TITLE_WORDS: &str = "homework hw assignment exercise submissions responses results tokens \
                      class course section semester week sheet table list export exported total \
                      average points possible importid faultlab hausaufgabe aufgabe übung blatt \
                      kurs klasse tabelle abgaben summe devoir exercice tableau tarea ejercicio \
                      tabla compito";
/// Words that start a greeting or a sentence.
const OPENING_WORDS: &str = "hi hello hey dear thanks thank regards cheers sincerely here here's \
                        please sorry sent attached hallo liebe lieber danke viele bonjour merci \
                        cordialement hola gracias saludos";

/// Classifies a column heading. Returns `None` if it has an unknown word, apart from a remark in
/// parentheses.
pub(super) fn classify_heading(heading: &str) -> Option<Column> {
    let before_remark = heading.split('(').next().unwrap_or_default();
    let heading_words: Vec<String> = words(before_remark).collect();

    // Find each word's position in `HEADING_KEYWORDS`. The earliest position decides the column.
    let mut keyword_lists = Vec::new();
    for word in heading_words.iter().filter(|word| !contains(FILLERS, word)) {
        keyword_lists.push(HEADING_KEYWORDS.iter().position(|(_, list)| contains(list, word))?);
    }
    let (column, _) = HEADING_KEYWORDS[*keyword_lists.iter().min()?];

    let mentions = |column| heading_words.iter().any(|word| is_keyword_of(column, word));
    Some(match column {
        // `First and last name` is a full name.
        Column::FirstName if mentions(Column::LastName) => Column::Name,
        // `First` or `Last` does not mean a name if the heading also has a keyword of another
        // column, as in `Last modified` or `First submission`.
        Column::FirstName | Column::LastName if mentions(Column::Other) => Column::Other,
        Column::FirstName | Column::LastName if mentions(Column::Token) => Column::Token,
        column => column,
    })
}

/// Returns whether a text is a known column heading.
pub(super) fn is_heading(text: &str) -> bool {
    classify_heading(text).is_some()
}

/// Returns whether a text starts like a status, such as `Submitted for grading` or `late`.
pub(super) fn is_remark(text: &str) -> bool {
    let first = text.split_whitespace().next().unwrap_or_default();
    let first = first.trim_matches(|c: char| !c.is_alphanumeric());
    // `Na` and `No` are in `REMARK_WORDS`, but can also be a person's name, as in `No, Jin`.
    let is_name = first == "Na" || text.starts_with("No,");
    !is_name && contains(REMARK_WORDS, &first.to_lowercase())
}

/// Returns whether a text has a word that is typical of a title or a summary row.
pub(super) fn has_title_word(text: &str) -> bool {
    words(text).any(|word| contains(TITLE_WORDS, without_number(&word)))
}

/// Returns whether a text starts like a greeting or a sentence.
pub(super) fn is_prose(text: &str) -> bool {
    // Treat `Last, First` as a name even if it starts with a greeting word, as `Lieber, Anna` does.
    if let Some((last_name, first_name)) = text.split_once(", ")
        && !last_name.contains(' ')
        && first_name.starts_with(char::is_uppercase)
    {
        return false;
    }

    let mut words = words(text);
    let Some(first) = words.next() else { return false };
    if first == "best" || first == "kind" {
        // These count only as a sign-off: `Best regards`, or `Best,` alone.
        return words.next().map_or(text.ends_with(','), |second| second == "regards");
    }
    contains(OPENING_WORDS, &first)
}

/// Returns whether a heading has the word `name`, also with a number as in `Name1`.
pub(super) fn mentions_name(heading: &str) -> bool {
    words(heading).any(|word| without_number(&word) == "name")
}

fn is_keyword_of(wanted: Column, word: &str) -> bool {
    HEADING_KEYWORDS.iter().any(|(column, list)| *column == wanted && contains(list, word))
}

fn contains(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

/// Splits a text into lower-case words.
fn words(text: &str) -> impl Iterator<Item = String> {
    text.split(|c: char| !c.is_alphanumeric())
        .filter(|word| !word.is_empty())
        .map(str::to_lowercase)
}

fn without_number(word: &str) -> &str {
    word.trim_end_matches(|c: char| c.is_ascii_digit())
}
