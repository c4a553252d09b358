#!/usr/bin/env bash
# Fails if a file in tests/stored, or a copy of a released example, has been changed or deleted.
#
# Those files stand for what users have, so a test that fails on one has found a break. Each is
# compared with its first version in the Git history, because a list of checksums could be edited
# along with it.
set -euo pipefail
cd "$(dirname "$0")/.."

# The history before this commit has edits, so the comparison starts here.
pinned=3807767d
paths=(tests/stored tests/released/5ce52f9c)
# These may get more lines.
lists=" tests/stored/named.txt tests/stored/former-scenario-tokens.txt "

# Usage: original COMMIT FILE    Prints the Git object that the file must equal.
original() {
    case $2 in
    # The pinned commit has edited copies of these.
    tests/stored/talks-1/assumptions.ron | tests/stored/talks-1/silence.ron)
        echo "0024192f:assets/talks/${2##*/}"
        ;;
    *) echo "$1:$2" ;;
    esac
}

# Usage: count_lines_not_in FILE    Counts the lines of standard input that the file lacks.
# `grep -vxFf` is not portable: in some BSD versions, an empty line in the file matches every line.
count_lines_not_in() {
    awk 'FILENAME == ARGV[1] { kept[$0]; next } !($0 in kept) { lost++ } END { print lost + 0 }' "$1" -
}

# Prints each file after the commit that has its first version.
first_versions() {
    git ls-tree -r --name-only "$pinned" -- "${paths[@]}" | sed "s/^/$pinned /"
    for commit in $(git rev-list --reverse --no-merges --full-history "$pinned..HEAD" -- "${paths[@]}"); do
        git diff-tree -r --no-commit-id --name-only --diff-filter=A "$commit" -- "${paths[@]}" |
            sed "s/^/${commit:0:8} /"
    done
}

if ! git cat-file -e "$pinned^{commit}" 2>/dev/null; then
    echo "the commit $pinned is missing; expected the full history (git fetch --unshallow)" >&2
    exit 2
fi

files=0
wrong=0
while read -r commit file; do
    object=$(original "$commit" "$file")
    files=$((files + 1))
    if [ ! -f "$file" ]; then
        change="was deleted"
    elif [[ $lists == *" $file "* ]]; then
        lost=$(git show "$object" | count_lines_not_in "$file")
        [ "$lost" = 0 ] && continue
        change="has lost or changed lines"
    else
        [ "$(git hash-object --no-filters "$file")" = "$(git rev-parse "$object")" ] && continue
        change="was changed"
    fi
    echo "$file $change; restore it from \`git show $object\`" >&2
    wrong=$((wrong + 1))
done < <(first_versions | awk '!seen[$2]++')

echo "$((files - wrong)) of $files stored and released files are unchanged"
[ "$wrong" = 0 ]
