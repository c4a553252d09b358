# shellcheck shell=bash
# Functions that provide the tools which the checks need. Other scripts source this file.
#
# If micromamba is installed, missing tools come from conda-forge and go into a cache folder.
# Otherwise rustup adds targets, and the user installs other programs.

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

# Makes `cargo` able to compile for a target. This may put another toolchain on PATH.
need_target() {
    [ -d "$(rustc --print target-libdir --target "$1")" ] && return
    if command -v micromamba >/dev/null; then
        # A standard library works only with the compiler of the same version.
        local version=1.96.0
        from_conda "rust-$version" "rust=$version" \
            rust-std-{x86_64-pc-windows-msvc,aarch64-apple-darwin,wasm32-unknown-unknown}"=$version"
    else
        may_install "the Rust target $1"
        rustup target add "$1"
    fi
}

# Usage: need_rust VERSION    Makes `cargo` use that version of Rust, such as 1.93.
need_rust() {
    if command -v micromamba >/dev/null; then
        from_conda "rust-$1" "rust=$1"
    else
        may_install "Rust $1"
        rustup toolchain install --profile minimal "$1"
        export RUSTUP_TOOLCHAIN=$1
    fi
    [[ $(rustc --version) == "rustc $1."* ]]
}
