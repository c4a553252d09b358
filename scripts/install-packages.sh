#!/usr/bin/env bash
# Installs faultlab from the `.crate` files that `cargo package --workspace` writes. It needs no
# checkout, so it can be copied with them.
#
# Usage: install-packages.sh FOLDER [OPTION...]    The options go to `cargo install`.
set -euo pipefail
folder=${1:?expected the folder with the .crate files}
shift

program=("$folder"/faultlab-[0-9]*.crate)
if [ ${#program[@]} != 1 ] || [ ! -f "${program[0]}" ]; then
    echo "expected exactly one faultlab-VERSION.crate in $folder" >&2
    exit 2
fi
version=$(basename "${program[0]}" .crate)
version=${version#faultlab-}

unpacked=$(mktemp -d)
trap 'rm -rf "$unpacked"' EXIT
for package in "$folder"/faultlab-*"$version".crate; do
    tar -xzf "$package" -C "$unpacked"
done

# Without these lines, Cargo would look for the libraries on crates.io.
mkdir "$unpacked/.cargo"
{
    echo "[patch.crates-io]"
    for library in "$unpacked"/faultlab-*-"$version"; do
        name=$(basename "$library")
        echo "${name%-"$version"} = { path = \"$name\" }"
    done
} >"$unpacked/.cargo/config.toml"

cargo install --locked --path "$unpacked/faultlab-$version" "$@"
