#!/usr/bin/env bash
# Records the parts of `make proof` that have passed, so that an interrupted run resumes. proof.mk calls it.
#
#     .ci/proof.sh run PART COMMAND...    runs the part, unless it has passed in this state
#     .ci/proof.sh summary PART...        fails unless all of them have
set -euo pipefail
folder=.proof # not in build/, which .ci/run empties

# The git tree of all files that are not ignored, committed or not, and the settings that select tests.
current_state() (
    scratch=$(mktemp -d)
    trap 'rm -rf "$scratch"' EXIT
    export GIT_INDEX_FILE=$scratch/index
    git add --all && tree=$(git write-tree) || { echo "make proof needs a git clone" >&2; exit 1; }
    echo "tree ${tree:0:12} seed ${PGBATON_SEED:-1}${TEST_FLAGS:+ $TEST_FLAGS}${PYTEST_ADDOPTS:+ $PYTEST_ADDOPTS}"
)

status_of() {
    local record=$folder/$1/passed
    if [ ! -e "$record" ]; then
        echo missing
    elif [ "$(<"$record")" = "$state" ]; then
        echo passed
    else
        echo "stale, passed on $(<"$record")"
    fi
}

run() {
    local part=$1 start=$SECONDS
    shift
    if [ "$(status_of "$part")" = passed ]; then
        echo "$part: has already passed; delete $folder/$part to run it again"
        return
    fi
    rm -rf "${folder:?}/$part"
    mkdir -p "$folder/$part"
    "$@"
    echo "make $part: $((SECONDS - start)) s"
    if [ "$(current_state)" != "$state" ]; then
        echo "$part: not recorded, because files changed while it ran" >&2
        exit 1
    fi
    echo "$state" >"$folder/$part/passed"
}

summary() {
    local part status passed=0 reports=()
    for part in "$@"; do
        status=$(status_of "$part")
        echo "$part: $status"
        [[ $status != passed ]] || passed=$((passed + 1))
        [[ $status == stale* ]] || reports+=("$folder/$part")
    done
    # It names the failed tests. Their parts are missing, so its exit code adds nothing.
    [ ${#reports[@]} = 0 ] || python3 .ci/total.py "${reports[@]}" || true
    echo "$passed of $# parts have passed on $state"
    [ $passed = $# ]
}

state=$(current_state)
"$@"
