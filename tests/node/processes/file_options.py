#!/usr/bin/env python3
"""Gives each file option of a program each kind of unusable file. The arguments are node, service or kv, and that program."""
import ctypes
import os
import pathlib
import re
import subprocess
import sys

from harness import TIMEOUT, Process, reserve_network, run, scratch_directory, wait_until

KIND, PROGRAM = sys.argv[1:]
HOST = f"{reserve_network()}.1"
STARTS = None  # Stands for a cause if the file is good enough.

# The cause that the message must name, for each fault of each type of file. "wide" is UTF-16, and "short" is cut off.
ANY_FILE = {"missing": "No such file", "empty": "is empty", "unreadable": "Permission denied", "directory": "Is a directory"}
TEXT = ANY_FILE | {"blank": "is empty", "wide": "save it as UTF-8", "pipe": STARTS, "windows": STARTS}
SECRET = TEXT | {"short": "at least 16 bytes"}
TOKEN = SECRET | {"binary": "single ASCII word"}
AUTHORITY = TEXT | {"short": "incomplete", "binary": "no certificate in PEM format"}
CERTIFICATE = AUTHORITY | {"reversed": "wrong order"}
KEY = TEXT | {"short": "no complete private key", "binary": "private key in PEM format", "foreign": "not the private key for",
              "encrypted": "passphrase"}
CONFIG = TEXT | {"short": "has no value", "binary": "not a text file"}
BACKUP = ANY_FILE | {"missing": "there is no file", "short": "is damaged", "wide": "does not begin like a backup",
                     "pipe": "must be a regular file", "directory": "must be a regular file"}
LOG = {fault: ANY_FILE[fault] for fault in ("unreadable", "directory")} | {"missing": STARTS, "empty": STARTS}

# The options of a group are given together, each with its good file.
SECRETS = {"--secret-file": ("secret", SECRET), "--also-secret-file": ("secret", SECRET)}
RESTORE = {"--restore": ("backup", BACKUP)}


def tls(prefix, has_authority=True):
    authority = {f"{prefix}-ca": ("ca", AUTHORITY)} if has_authority else {}
    return authority | {f"{prefix}-cert": ("cert", CERTIFICATE), f"{prefix}-key": ("key", KEY)}


TOKENS = {"--token-file": ("secret", TOKEN), "--also-token-file": ("secret", TOKEN)}
GROUPS = [SECRETS, tls("--tls"), RESTORE] + {
    "node": [],
    "service": [TOKENS, tls("--https", has_authority=False)],
    "kv": [tls("--client-tls"), {"--config": ("config", CONFIG)}, {"--log-file": ("output", LOG)}],
}[KIND]


def openssl(words):
    run(["openssl", *words.split()])


def make_good_files():
    pathlib.Path("secret").write_text("a-secret-of-this-test\n")
    pathlib.Path("config").write_text("log-level = info\n")
    pathlib.Path("output").touch()
    openssl("req -x509 -newkey ed25519 -nodes -subj /CN=authority -keyout key.foreign -out ca")
    openssl("req -x509 -newkey ed25519 -nodes -subj /CN=replica -CA ca -CAkey key.foreign -keyout key -out cert")
    process = start(command_with(SECRETS, {}, "first"))
    run([PROGRAM, "--dir", "first", "--admin", "backup", os.path.abspath("backup")])
    process.kill_group()


def make_bad_files():
    """Each is called GOOD.FAULT."""
    for good in {good for group in GROUPS for good, _ in group.values()}:
        content = pathlib.Path(good).read_bytes()
        forms = {"empty": b"", "blank": b" \r\n", "short": content[:len(content) // 2], "unreadable": content,
                 "wide": content.decode("latin-1").encode("utf-16"), "binary": b"\x1f\x8b\x08\0\0" + content,
                 "windows": b"\xef\xbb\xbf" + content.replace(b"\n", b"\r\n")}
        for fault, form in forms.items():
            pathlib.Path(f"{good}.{fault}").write_bytes(form)
        os.chmod(f"{good}.unreadable", 0)
        os.mkdir(f"{good}.directory")
    for good, tool in ("ca", "x509"), ("cert", "x509"), ("key", "pkey"):
        openssl(f"{tool} -in {good} -outform der -out {good}.binary")
    openssl("pkey -in key -aes128 -passout pass:unknown -out key.encrypted")
    pathlib.Path("cert.reversed").write_text(pathlib.Path("ca").read_text() + pathlib.Path("cert").read_text())
    pathlib.Path("config.short").write_text("log-level")


def command_with(group, replaced, directory):
    files = {"--secret-file": "secret"} | {option: good for option, (good, _) in group.items()} | replaced
    first_start = f"--address={HOST}:7000" if group is RESTORE else f"--members=1={HOST}:7000"
    listens = {"node": [], "service": ["--host", HOST], "kv": ["--bind", HOST]}[KIND]
    return [PROGRAM, "--dir", directory, "--id=1", first_start, *listens, "--heartbeat=10", "--election-timeout=100",
            *(f"{option}={path}" for option, path in files.items())]


def start(command, **options):
    process = Process(command, stderr=open("replica.log", "w"), **options)

    def is_ready():
        assert process.poll() is None, command
        return subprocess.run([*command[:3], "--admin", "status"], capture_output=True, timeout=TIMEOUT).returncode == 0

    wait_until(is_ready, f"it is ready: {command}")
    return process


def obey_permissions():
    """Takes from root the capabilities with which it reads any file. For other users, the call fails and is not needed."""
    drop_from_bounding_set, dac_override, dac_read_search = 24, 1, 2
    for capability in dac_override, dac_read_search:
        ctypes.CDLL(None).prctl(drop_from_bounding_set, capability, 0, 0, 0)


def check(group, option, fault):
    good, causes = group[option]
    path, how, cause = f"{good}.{fault}", {}, causes[fault]
    if fault == "unreadable":
        how = {"preexec_fn": obey_permissions}
        if subprocess.run(["cat", path], capture_output=True, **how).returncode == 0:
            return print(f"left out, because this user can read any file: {option} {path}")
    if fault == "pipe":
        reader, writer = os.pipe()
        os.write(writer, pathlib.Path(good).read_bytes())
        os.close(writer)
        path, how = f"/dev/fd/{reader}", {"pass_fds": [reader]}
    directory = f"data{option}.{fault}"
    command = command_with(group, {option: path}, directory)
    if cause is STARTS:
        return start(command, **how).kill_group()
    ended = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT, **how)
    # A wrong line in the configuration file is a wrong setting, and is named by the line's number.
    status, names = (2, f"{path}:1:") if path == "config.short" else (1, option)
    last_line = ended.stderr.strip().rpartition("\n")[2]
    assert ended.returncode == status and all(part in last_line for part in (names, path, cause)), ended
    assert not os.path.exists(directory), ended


def main():
    in_help = set(re.findall(r"^ +(--[a-z-]+) FILE", run([PROGRAM, "--help"]), re.MULTILINE))
    assert in_help == {option for group in GROUPS for option in group}, in_help
    with scratch_directory():
        make_good_files()
        make_bad_files()
        for group in GROUPS:
            for option, (_, causes) in group.items():
                for fault in causes:
                    check(group, option, fault)


if __name__ == "__main__":
    main()
