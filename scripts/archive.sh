#!/usr/bin/env bash
# Builds an archive with the binary, manual page, shell completions and licences, then unpacks it
# and smoke-tests it in an empty environment.
#
# Usage: scripts/archive.sh [FOLDER]    (default: target/archive)
set -euo pipefail
cd "$(dirname "$0")/.."
folder=${1:-target/archive}

cargo build --release --locked
built=$(cargo metadata --no-deps --format-version 1 --locked |
    sed 's/.*"target_directory":"\([^"]*\)".*/\1/')/release/faultlab
version=$("$built" --version | cut -d ' ' -f 2)
host=$(rustc -vV | sed -n 's/^host: //p')
name=faultlab-$version-$host

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/$name/completions" "$folder"
cp "$built" README.md CHANGELOG.md LICENSE-MIT LICENSE-APACHE "$work/$name"
# Debug symbols are most of the binary's size.
strip "$work/$name/faultlab"
"$built" man >"$work/$name/faultlab.1"
for shell in bash zsh fish; do
    "$built" completions "$shell" >"$work/$name/completions/faultlab.$shell"
done
tar -czf "$folder/$name.tar.gz" -C "$work" "$name"

# Test with only the archive and the system's own tools available.
mkdir "$work/elsewhere"
tar -xzf "$folder/$name.tar.gz" -C "$work/elsewhere"
tried() {
    (cd "$work/elsewhere" && env -i HOME="$work/elsewhere" PATH=/usr/bin:/bin "$name/faultlab" "$@")
}
tried run leader-crash >"$work/run"
grep -Eq '^expect +([0-9]+) of \1 met$' "$work/run"
tried render leader-crash --at 6s --size 80x24 --svg picture.svg
for part in $name/{faultlab.1,completions/faultlab.bash,LICENSE-MIT,LICENSE-APACHE} picture.svg; do
    [ -s "$work/elsewhere/$part" ]
done
du -h "$folder/$name.tar.gz"
