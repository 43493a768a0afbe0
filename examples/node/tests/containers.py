#!/usr/bin/env python3
"""What a replica needs in a container, with real processes."""
from cluster import Replica
from processes import ends, main, offline


def test_own_flags(c):
    alone = c.members([1])
    assert c.start(1, alone).ask("flags") == "hello 80 false"
    c[1].stop()
    assert c.start(1, ["--port=0", *alone, "--loud", "--greeting", "good day"]).ask("flags") == "good day 0 true"
    for line, text in {"--port 65536": "up to 65535", "--port x": "takes a number", "--loud 1": "takes no value",
                       "--greeting": "takes one value", "--greetings x": "no option --greetings"}.items():
        ends(Replica(line.split()), 2, text)
    usage = offline(1, "--help")
    assert "  --port N                    where they connect\n" in usage and "--members" in usage and "WORDS_DIR" in usage


def test_environment(c):
    variables = {"WORDS_ID": "1", "WORDS_DIR": "data1", "WORDS_MEMBERS": f"1={c.address(1)},", "WORDS_SECRET_FILE": "secret",
                 "WORDS_GREETING": "good day", "WORDS_PORT": "81", "WORDS_LOUD": "true", "WORDS_JOIN": "0", "WORDS_BIND": "",
                 "WORDS_SNAPSHOT_EVERY": "0", "WORDS_ALONE": "1", "WORDS_INIT": "1", "WORDS_OF_SOMETHING_ELSE": "x"}
    replica = Replica(["--port", "82"], variables)
    assert replica.insist("append word") == "1" and replica.ask("flags") == "good day 82 true"
    for name, value, text in (("WORDS_LOUD", "yes", "WORDS_LOUD takes 1"), ("WORDS_ID", "one", "--id takes a number"),
                              ("WORDS_SECRET_FILE", "absent", "cannot read"), ("WORDS_LEASE_DRIFT", "500", "must be below")):
        ends(Replica([], variables | {name: value}), 2, text)


if __name__ == "__main__":
    main(globals())
