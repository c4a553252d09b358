# shellcheck shell=bash
# Functions that provide the tools which the checks need. Other scripts source this file.
#
# rustup adds targets and compilers. If micromamba is installed, missing linters come from
# conda-forge and go into a cache folder. Otherwise the user installs them.

tools_cache=${XDG_CACHE_HOME:-$HOME/.cache}/faultlab

# Asks before installing anything, except in CI. Fails if the answer is not yes.
may_install() {
    [ -n "${CI:-}" ] && return
    local answer=
    [ -t 0 ] && read -r -p "Install $*? [y/N] " answer
    [[ $answer == [yY]* ]] && return
    echo "This check needs $*. Set CI=true to install it without being asked." >&2
    return 1
}

# Usage: from_conda FOLDER PACKAGE...    Installs the packages once, and puts them first on PATH.
from_conda() {
    local folder=$tools_cache/$1
    shift
    if ! [ -e "$folder/installed" ]; then
        may_install "$* from conda-forge"
        rm -rf "$folder"
        micromamba create --quiet --yes --prefix "$folder" --channel conda-forge "$@"
        touch "$folder/installed"
    fi
    export PATH=$folder/bin:$PATH
}

# Makes a program available whose conda-forge package has the same name.
need_program() {
    command -v "$1" >/dev/null && return
    if ! command -v micromamba >/dev/null; then
        echo "This check needs $1. Install it, or install micromamba to get it." >&2
        return 1
    fi
    from_conda "$1" "$1"
}

# Makes `cargo` able to compile for a target.
need_target() {
    [ -d "$(rustc --print target-libdir --target "$1")" ] && return
    may_install "the Rust target $1"
    rustup target add "$1"
}

# Usage: need_rust VERSION    Makes `cargo` use that version of Rust, such as 1.100.
need_rust() {
    [[ $(rustc --version) == "rustc $1."* ]] && return
    may_install "Rust $1"
    rustup toolchain install --profile minimal "$1"
    export RUSTUP_TOOLCHAIN=$1
}

# Usage: need_node MAJOR    Fails unless Node.js is of that version or newer.
need_node() {
    local found
    found=$(node --version 2>/dev/null) || found=none
    [[ $found =~ ^v([0-9]+) ]] && [ "${BASH_REMATCH[1]}" -ge "$1" ] && return
    echo "This check needs Node.js $1 or newer, from nodejs.org; found $found." >&2
    return 1
}
