#!/usr/bin/env python3
"""New certificates and secrets in a running cluster of real processes."""
# Labels: long_with_sanitizers
import os
import pathlib
import shutil
import subprocess
import time

from cluster import Replica
from harness import wait_until
from history import Workload
from processes import ends, main

DAY = 86400
NEW_KEY = "-newkey ed25519 -nodes"
FILES = ["--tls-ca", "live/ca", "--tls-cert", "live/cert", "--tls-key", "live/key"]


def openssl(words):
    subprocess.run(["openssl", *words.split()], check=True, capture_output=True)


def make_authority(name, days=1000, subject=None, by=None):
    signer = f"-CA {by} -CAkey {by}.key" if by else ""
    openssl(f"req -x509 {NEW_KEY} -days {days} -subj /CN={subject or name} -keyout {name}.key -out {name} {signer}")


def issue(name, by, since=-DAY, until=400 * DAY, usage="serverAuth,clientAuth"):
    """The directory NAME, with the files ca, cert and key. Times are seconds from now."""
    os.mkdir(name)
    pathlib.Path("index").write_text("")
    pathlib.Path("config").write_text("[ca]\ndefault_ca=own\n[own]\ndatabase=index\nserial=serial\nnew_certs_dir=.\n"
                                      "default_md=default\npolicy=any\nx509_extensions=use\n[any]\ncommonName=supplied\n"
                                      f"[use]\nextendedKeyUsage={usage}\nauthorityKeyIdentifier=none\n")
    start, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + offset)) for offset in (since, until))
    openssl(f"req {NEW_KEY} -subj /CN=replica -keyout {name}/key -out request")
    openssl(f"ca -batch -notext -config config -rand_serial -cert {by} -keyfile {by}.key -in request -out {name}/cert "
            f"-startdate {start} -enddate {end}")
    shutil.copy(by, f"{name}/ca")
    return pathlib.Path(name)


def put_in_force(directory, link="live"):
    """By a new link, as Kubernetes does."""
    os.symlink(directory, "next")
    os.replace("next", link)


def rewrite(path, text):
    """No replica sees the file while it is empty."""
    pathlib.Path("rewritten").write_text(text)
    os.replace("rewritten", path)


def all_say(c, text, change):
    before = {i: len(c[i].log) for i in c}
    change()
    wait_until(lambda: all(text in c[i].log[before[i]:] for i in c), f"all say '{text}'")


def change_authority(c, old, new, after_step=lambda: None):
    """The three steps of the guide. `old` is the directory in force, and `new` one of another authority."""
    both = (old / "ca").read_text() + (new / "ca").read_text()
    all_say(c, "was read again", lambda: rewrite(old / "ca", both))
    after_step()
    only_new = (new / "ca").read_text()
    (new / "ca").write_text(both)
    all_say(c, "was read again", lambda: put_in_force(new))
    after_step()
    all_say(c, "was read again", lambda: rewrite(new / "ca", only_new))
    after_step()


def secret_rounds(old, new):
    pathlib.Path(new).write_text("the next secret of this test\n")
    return [["--secret-file", old, "--also-secret-file", new], ["--secret-file", new, "--also-secret-file", old],
            ["--secret-file", new]]


def test_new_authority(c):
    """Neither a name nor a key identifier tells the two authorities apart."""
    for name in "first", "second":
        make_authority(name, subject="authority")
    put_in_force(old := issue("old", "first"))
    shutil.copytree(old, "kept")
    c.trust = FILES
    c.election_timeout = "1500"  # The timeout of a handshake grows with it.
    c.start_all()
    with Workload(c) as load:
        def restart():
            c[3].stop()
            c.start(3).insist("length")
            load.goes_on()

        change_authority(c, old, issue("new", "second"), restart)
    assert not any("keeping the previous certificate" in replica.log or "expire" in replica.log for replica in c.all)
    c[3].stop()
    c.trust = [word.replace("live", "kept") for word in FILES]
    all_say({1: c[1]}, "certificate was rejected", lambda: c.start(3))


def test_intermediate_authority(c):
    make_authority("root")
    for name in "ours", "neighbours":
        make_authority(name, by="root")
    put_in_force(issue("own", "ours"))
    c.trust = FILES
    c.start_all()
    issue("renewed", "ours")
    all_say(c, "was read again", lambda: put_in_force("renewed"))
    for issuer in "root", "neighbours":
        stranger = issue(f"of_{issuer}", issuer)
        chain = "".join(pathlib.Path(name).read_text() for name in ("root", "ours", "neighbours"))
        (stranger / "ca").write_text(chain)
        c[3].stop()
        c.trust = [word.replace("live", str(stranger)) for word in FILES]
        c.start(3).says("unknown ca")
        assert c[3].ask("append never").startswith("error no")
    all_say({1: c[1]}, "cannot be verified", lambda: shutil.copytree("of_root", "renewed", dirs_exist_ok=True,
                                                                     ignore=shutil.ignore_patterns("ca")))


def test_highest_authority_in_the_file_counts(c):
    """The certificate's end is that of an authority above it: the root if it is in the file, or else the intermediate."""
    make_authority("root", days=10)
    make_authority("ours", days=20, by="root")
    c.trust = FILES
    for name, authorities, days in ("with_root", ["ours", "root"], 10), ("without_root", ["ours"], 20):
        files = issue(name, "ours")
        (files / "ca").write_text("".join(pathlib.Path(each).read_text() for each in authorities))
        put_in_force(files)
        replica = c.start(1, c.members([1]))
        replica.insist("length")
        ends = {time.strftime("%Y-%m-%d", time.gmtime(time.time() + days * DAY - margin)) for margin in (0, 3600)}
        wait_until(lambda: any(f"valid until {end}" in replica.log for end in ends), "it names that authority's end")
        replica.stop()


def test_bad_certificates(c):
    """Each replica gets another bad file, and still takes new connections."""
    for name in "ours", "theirs":
        make_authority(name)
    good, foreign = issue("good", "ours"), issue("foreign", "theirs")
    openssl("pkey -in good/key -aes128 -passout pass:unknown -out locked")
    faults = [("cert", issue("expired", "ours", -2 * DAY, -DAY), "is only valid from"),
              ("cert", issue("early", "ours", DAY), "is only valid from"),
              ("cert", issue("server", "ours", usage="serverAuth"), "purpose"),
              ("cert", foreign, "cannot be verified"), ("ca", foreign / "ca", "cannot be verified"),
              ("key", foreign / "key", "/key: "), ("key", pathlib.Path("locked"), "passphrase"),
              ("ca", pathlib.Path("secret"), "/ca: "), ("cert", None, "must be a regular file")]

    def start(i, directory):
        """Replicas i and 10 + i form a cluster. One cluster of all would need 90 handshakes at once."""
        c.trust = [word.replace("live", directory) for word in FILES]
        return c.start(i, c.members([i % 10, 10 + i % 10]))

    c.election_timeout = "1500"  # The timeout of a handshake grows with it.
    for i in range(1, len(faults) + 1):
        put_in_force(good, f"live{i}")
        start(i, f"live{i}")
    for i, (name, source, _) in enumerate(faults, 1):
        c[i].says("is valid until")
        shutil.copytree(good, f"files{i}")
        os.remove(f"files{i}/{name}")
        if not source:
            os.mkfifo(f"files{i}/{name}")
        elif source.is_dir():
            for part in "cert", "key":
                shutil.copy(source / part, f"files{i}")
        else:
            shutil.copy(source, f"files{i}/{name}")
        put_in_force(f"files{i}", f"live{i}")
    for i, (_, _, why) in enumerate(faults, 1):
        c[i].says("keeping the previous certificate")
        assert why in c[i].log, c[i].log
    for partner in [start(10 + i, "good") for i in list(c)]:
        partner.insist("append word")
    assert all(replica.log.count("keeping the previous certificate") == 1 and "read again" not in replica.log
               for replica in c.all[:len(faults)])
    shutil.copytree(good, "files1", dirs_exist_ok=True)
    c[1].says("was read again")


def test_expiry(c):
    make_authority("lasting")
    make_authority("fading", days=3)
    put_in_force(issue("short", "lasting", until=4))
    c.trust = FILES
    c.start(1, c.members([1])).says("has expired")
    all_say(c, "renew it", lambda: put_in_force(issue("late", "lasting", -90 * DAY, DAY)))
    assert c[1].log.count("has expired") == 1
    made = time.time()
    all_say(c, "was read again", lambda: put_in_force(issue("long", "fading")))
    days = [time.strftime("valid until %F", time.gmtime(made + 3 * DAY - slack)) for slack in (0, 600)]
    assert any(day in c[1].log for day in days), "the authority expires first"


def test_new_secret(c):
    c.start_all()
    with Workload(c) as load:
        for c.trust in secret_rounds("secret", "next"):
            for i in c:
                c[i].stop()
                c.start(i)
                load.goes_on()
    assert not any("same secret" in replica.log for replica in c.all)
    c[3].stop()
    c.trust = ["--secret-file", "secret"]
    c.start(3).says("do both replicas have the same secret?")
    ends(Replica("--id 1 --dir data1 --also-secret-file next".split()), 2, "needs --secret-file")


def test_new_secret_beside_certificates(c):
    make_authority("ours")
    put_in_force(issue("own", "ours"))
    for i, secrets in enumerate([*secret_rounds("secret", "next")[:2], ["--secret-file", "secret"]], 1):
        c.trust = FILES + secrets
        c.start(i)
    c[3].says("refused replica 2 of cluster 'node'")
    assert "the secret is wrong" in c[3].log
    c[3].stop()
    c.trust += ["--also-secret-file", "next"]
    c.start(3).insist("append word")


if __name__ == "__main__":
    main(globals())
