#!/usr/bin/env bash
# Builds the web version: a folder of static files for any web server.
#
#   web/build.sh [FOLDER]        (default: web/dist)
#
# PROFILE=quick skips optimisation, for development.
#
# Needs the wasm32-unknown-unknown target, and offers to install it.
set -euo pipefail
cd "$(dirname "$0")"
dist=$(mkdir -p "${1:-dist}" && cd "${1:-dist}" && pwd)
profile=${PROFILE:-release}
target=wasm32-unknown-unknown

source ../scripts/tools.sh
need_target "$target"
cargo build --profile "$profile" --locked --target "$target"
built=target/$target/$profile/faultlab_web.wasm
# The simulator is instantiated once per algorithm, which produces much duplicate code. `binaryen`
# merges it, if npm is available to install it.
if [ "$profile" = release ] && command -v npm >/dev/null; then
    [ -x target/binaryen/node_modules/.bin/wasm-opt ] ||
        npm install --prefix target/binaryen --no-save --no-audit --no-fund binaryen@134.0.0
    # The WebAssembly features that Rust uses; a stripped file does not list them.
    uses=(bulk-memory bulk-memory-opt call-indirect-overlong multivalue mutable-globals
        nontrapping-float-to-int reference-types sign-ext)
    target/binaryen/node_modules/.bin/wasm-opt "${uses[@]/#/--enable-}" -O1 \
        --merge-similar-functions "$built" -o target/small.wasm
    built=target/small.wasm
fi
cp page/* "$dist"
# Compress here, so that the download is small regardless of the server's configuration.
gzip -9 -n <"$built" >"$dist/lab.wasm.packed"
# The size of the download. `du` would show the space on disk, which depends on the file system.
awk -v bytes="$(wc -c <"$dist/lab.wasm.packed")" 'BEGIN { printf "%.1fM\t", bytes / 1048576 }'
echo "$dist/lab.wasm.packed"
