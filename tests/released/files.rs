//! Files, as a tool beside the program reads and writes them.

use faultlab::files::{self, Kept};
use faultlab::lessons::Progress;

#[test]
fn a_file_is_written_whole_and_what_is_damaged_is_set_aside() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let path = folder.path().join("deep/progress.json");
    assert!(files::read_if_there(&path, 100).is_ok_and(|found| found.is_none()));
    assert!(matches!(files::read_kept(&path, Progress::read), Kept::Nothing));
    files::write(&path, &Progress::default().write()).expect("it can be written");
    assert!(matches!(files::read_kept(&path, Progress::read), Kept::Read(_)));
    assert!(files::read(&path, 3).is_err_and(|error| error.to_string().contains("3 bytes")));
    assert_eq!(files::read_bytes(&path, 1).map(|bytes| bytes.len()).ok(), Some(2));

    files::write(&path, "{").expect("it can be written");
    let Kept::Damaged(line) = files::read_kept(&path, Progress::read) else {
        panic!("half a file is damaged");
    };
    assert!(line.contains("progress.json"), "{line}");
    assert!(matches!(files::read_kept(&path, Progress::read), Kept::Nothing), "it stands aside");
}

#[test]
fn a_folder_is_listed_by_name() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    for name in ["b.ron", "a.ron", "c.txt"] {
        files::write_out(&folder.path().join(name), "text").expect("it can be written");
    }
    let found = files::by_name(folder.path(), ".ron").expect("it can be listed");
    assert_eq!(found, [folder.path().join("a.ron"), folder.path().join("b.ron")]);
    assert_eq!(files::newest(folder.path(), ".ron", 1).len(), 1);
}
