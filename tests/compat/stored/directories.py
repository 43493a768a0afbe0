"""The contents of an extracted archive, which is the working directory."""
import json
import pathlib
import shutil

from replicas import expect, finish


def expected():
    return json.loads(pathlib.Path("expected.json").read_text())


def replica_directories():
    """The directories that are named after their replicas, by id."""
    return {int(path.name): path for path in sorted(pathlib.Path().glob("[0-9]"))}


def copy_of(directory, prefix, *left_out):
    return shutil.copytree(directory, pathlib.Path(f"{prefix}-{directory}"), ignore=shutil.ignore_patterns(*left_out))


def copies_of(directories, prefix, *left_out):
    return {replica: copy_of(directory, prefix, *left_out) for replica, directory in directories.items()}


def inspect(program, directory, *wanted):
    said = finish(*program, "--dir", directory, "--inspect")
    expect(f"missing in '{said}'", [each for each in (*wanted, "damage: none") if each not in said], [])


def alone(program, replica, directory):
    """Makes a cluster of one from a copy. In their own cluster, replicas would repair what one of them cannot read."""
    copy = copy_of(directory, "alone")
    finish(*program, "--id", replica, "--dir", copy, "--alone")
    return {replica: copy}


def restored(program, backup, address, fails=False):
    """Makes a cluster of one from a backup."""
    directory = pathlib.Path(f"restored{len(list(pathlib.Path().glob('restored*')))}")
    finish(*program, "--id", 9, "--dir", directory, "--address", address, "--restore", backup, fails=fails)
    return {9: directory}


def expect_membership(status, stored):
    members = {str(each["id"]): each["address"] for each in status["members"]}
    if "status" in stored:  # The archives of 0.1.0b list words from the status instead.
        text = " ".join([status["identity"], *map("=".join, members.items())])
        expect(f"missing in '{text}'", [word for word in stored["status"] if word not in text], [])
        expect("the members", list(members), ["1", "2", "4"])
    else:
        expect("the identity", status["identity"], stored["identity"])
        expect("the members", members, stored["members"])
