#!/usr/bin/env bash
# Builds an archive for this system with the binary, the manual, man pages, shell completions and
# licences, smoke-tests it, and writes its checksum. On Windows, run it in Git Bash with 7-Zip.
#
# Usage: scripts/archive.sh [FOLDER]    (default: target/archive)
#
# On Linux, fails if the program needs a newer glibc than GLIBC_MAX, if that is set.
set -euo pipefail
cd "$(dirname "$0")/.."
folder=${1:-target/archive}

# Usage: man_references FILE...    Lists the pages that these refer to, in the form `faultlab\-run(1)`.
man_references() { sed -n 's/\\-/-/g; s/^\(faultlab-.*\)(1)$/\1/p' "$@"; }

cargo build --release --locked
host=$(rustc -vV | sed -n 's/^host: //p')
program=faultlab
[[ $host == *windows* ]] && program=faultlab.exe
built=${CARGO_TARGET_DIR:-target}/release/$program
name=faultlab-$("$built" --version | cut -d ' ' -f 2)-$host

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/$name"/{completions,man/man1,screenshots} "$work/elsewhere" "$folder"
folder=$(cd "$folder" && pwd)
cp "$built" LICENSE-MIT LICENSE-APACHE "$work/$name"
scripts/notices.sh Cargo.toml "$host" "$work/$name"
# The manual, and what it links to or uses as an example.
cp -R README.md CHANGELOG.md CONTRIBUTING.md ARCHITECTURE.md docs assets examples lessons "$work/$name"
rm "$work/$name"/{assets,lessons}/{Cargo.toml,*.rs}
cp screenshots/*.svg "$work/$name/screenshots"
# On Windows, the symbols are in a separate file.
[[ $host == *windows* ]] || strip "$work/$name/$program"
if [[ $host == *linux-gnu ]]; then
    glibc=$(objdump -T "$built" | grep -o 'GLIBC_[0-9.]*' | cut -d _ -f 2 | sort -V | tail -n 1)
    echo "This program needs glibc $glibc or newer." | tee "$work/$name/REQUIREMENTS.txt"
    limit=${GLIBC_MAX:-$glibc}
    if ! printf '%s\n' "$glibc" "$limit" | sort -V -C; then
        echo "expected at most glibc $limit; build on an older system" >&2
        exit 1
    fi
fi

pages=$work/$name/man/man1
"$built" man >"$pages/faultlab.1"
for page in $(man_references "$pages/faultlab.1"); do
    # `help` would list a page for each of its arguments, such as faultlab-help-run(1).
    "$built" man "${page#faultlab-}" | sed '/^\.SH SUBCOMMANDS/,$d' >"$pages/$page.1"
done

completions=$work/$name/completions
"$built" completions bash >"$completions/faultlab.bash"
"$built" completions fish >"$completions/faultlab.fish"
"$built" completions powershell >"$completions/faultlab.ps1"
# By default, zsh loads only files whose names start with an underscore.
"$built" completions zsh >"$completions/_faultlab"

cd "$work"
if [[ $host == *windows* ]]; then
    archive=$name.zip
    rm -f "$folder/$archive"
    7z a "$folder/$archive" "$name" >/dev/null
    7z x -oelsewhere "$folder/$archive" >/dev/null
    tried() { (cd elsewhere && "$name/$program" "$@"); }
else
    archive=$name.tar.gz
    # Without this variable, the tar of macOS adds a hidden `._NAME` for each file with attributes.
    COPYFILE_DISABLE=1 tar -czf "$folder/$archive" "$name"
    tar -xzf "$folder/$archive" -C elsewhere
    # Test with only the archive and the system's own tools available.
    tried() { (cd elsewhere && env -i HOME="$PWD" PATH=/usr/bin:/bin "$name/$program" "$@"); }
fi
tried run leader-crash >report
read -r _ met _ expected _ < <(grep -E '^expect +[0-9]+ of [0-9]+ met' report)
[ "$met" = "$expected" ]
tried render leader-crash --at 6s --size 80x24 --svg picture.svg
parts=(picture.svg "$name"/{man/man1/faultlab-run.1,completions/_faultlab,LICENSE-{MIT,APACHE}})
for page in $(man_references "$pages"/*); do
    parts+=("$name/man/man1/$page.1")
done
for part in "${parts[@]}"; do
    [ -s "elsewhere/$part" ] || { echo "$part is missing or empty" >&2 && exit 1; }
done

cd "$folder"
# macOS has only `shasum`.
if command -v sha256sum >/dev/null; then
    sha256sum "$archive"
else
    shasum -a 256 "$archive"
fi >"$archive.sha256"
du -h "$folder/$archive"
