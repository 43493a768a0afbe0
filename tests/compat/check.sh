# What the scripts */check share. Each of them takes the arguments NAME ROOT BUILD, and runs a check against the sources in ROOT.
# BUILD is a CMake build of ROOT with kv_server and the node's two libraries.
# shellcheck shell=bash disable=SC2034 # The scripts use the variables.
here=$(cd "$(dirname "$0")" && pwd) root=$2 build=$3
engine=$build/examples/node/liblittle_raft_node_compiled.a
server=$build/examples/kv/kv_server
out=$root/.build/compat/${here##*/} # It is emptied before each run of the checks.
host=127.$((128 + ($$ >> 16))).$(($$ >> 8 & 255)).$(($$ & 255)) # Two runs do not meet.
mkdir -p "$out"
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch" || exit

# Runs the command in $out, unless FILE exists there. Checks that run at the same time share such files.
make_once() ( # FILE COMMAND...
    cd "$out" || exit
    exec 8>"${1//\//_}.lock"
    flock 8
    [[ -e $1 ]] || "${@:2}"
)

# Makes the folder $out/COMMIT.
unpack_release() { make_once "$1" "$here/../sources" "$1" "$1"; }

# Makes $out/PROGRAM.
compile() { # COMPILER PROGRAM ROOT ARGUMENT...
    make_once "$2" "$1" -std=c++20 -O0 -pthread -I"$3" "${@:4}" -o "$2"
}

compile_for_node() { compile "$@" -I"$3/examples/node" -lssl -lcrypto -lfmt; }

# Runs a Python script in a new folder. After a failure, it shows the ends of the replicas' logs.
drive() ( # SCRIPT ARGUMENT...
    cd "$(mktemp -dp "$scratch")" || exit
    python3 "$here/$1" "${@:2}" || { tail -n 3 data*.log && false; }
)
