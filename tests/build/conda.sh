# For the scripts beside this file: tools that Debian lacks, in pinned versions.
# shellcheck shell=bash

# Installs the packages into FOLDER/tools. When the list changes, FOLDER is replaced.
install_from_conda_forge() { # FOLDER PACKAGE=VERSION...
    local out=$1
    shift
    if grep -qsxF "$*" "$out/installed"; then return 0; fi
    command -v micromamba >/dev/null || { echo "$0 needs micromamba, which Debian does not package" >&2 && exit 1; }
    echo "Installing $* into $out/tools"
    rm -rf "$out"
    micromamba create -q -y -p "$out/tools" -c conda-forge "$@"
    echo "$*" >"$out/installed"
}
