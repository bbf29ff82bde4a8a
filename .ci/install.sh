#!/bin/sh
# Installs Python packages without compiling them: .ci/install.sh PYTHON ARGUMENT...
# uv is faster but ignores pip's settings. So pip installs if those replace the index, or if uv fails.
set -eu
python=$1
shift
tools=${INSTALLERS_FROM:-.venv}/bin # the environment that has uv and pip
export PIP_DISABLE_PIP_VERSION_CHECK=1

if ! "$tools/python" -m pip config list | grep -qE '\.(index-url|no-index)='; then
    "$tools/uv" pip install --quiet --system-certs --python "$python" "$@" && exit
    echo "uv failed; installing with pip" >&2
fi
exec "$tools/python" -m pip --python "$python" install -qq --no-input --no-compile "$@"
