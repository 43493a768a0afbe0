"""The functions of examples/deployment/kubernetes.sh, on pods that are real replicas: recipes.py TEST."""
import contextlib
import os
import pathlib
import re
import shlex
import shutil
import signal
import sys

from control_plane import TOOLS, ControlPlane
from harness import TIMEOUT, Process, reserve_network, run, scratch_directory, wait_until
from kubelet import Kubelet
from rotation import issue, make_authority

HERE = pathlib.Path(__file__).resolve().parent
DEPLOYMENT = HERE.parents[1] / "examples/deployment"


def edit_manifest(old, new):
    manifest = pathlib.Path("locks.yaml")
    assert old in manifest.read_text()
    manifest.write_text(manifest.read_text().replace(old, new))


def write_files():
    shutil.copytree(DEPLOYMENT, ".", dirs_exist_ok=True)
    make_authority("authority")
    issue("tls", "authority")
    for old, new in ("ca", "ca.crt"), ("cert", "tls.crt"), ("key", "tls.key"):
        os.rename(f"tls/{old}", f"tls/{new}")


class Terminal:
    """A shell with kubectl and the functions."""

    def __init__(self, plane, kubelet):
        self.plane, self.kubelet = plane, kubelet
        exec_in_pod = shlex.join([sys.executable, str(HERE / "pod_paths.py"), kubelet.network])
        kubectl = shlex.join([str(TOOLS / "kubectl"), "--kubeconfig", str(plane.config), "--cache-dir", "cache"])
        self.functions = (f'kubectl() {{ if [[ $1 == exec ]]; then {exec_in_pod} "${{@:2}}"; else {kubectl} "$@"; fi; }}\n'
                          "source kubernetes.sh\n")

    def command(self, script):
        """As in a terminal: a command that reads standard input swallows the rest, and an error does not end the shell."""
        return ["bash", "-c", 'exec bash -u <<<"$0"', self.functions + script]

    def begin(self, script):
        with open("background.log", "w") as log:
            return Process(self.command(script), stdout=log, stderr=log)

    def shell(self, script):
        return run(self.command(script))

    def refuses(self, script):
        try:
            self.shell(script)
        except AssertionError as failure:
            return str(failure)
        raise AssertionError(f"'{script}' succeeds")


class Installation(Terminal):
    """Three pods after create_cluster, and the words that they have acknowledged."""

    def __init__(self, plane, kubelet):
        super().__init__(plane, kubelet)
        self.words = []
        self.shell("create_cluster")
        self.check(voters=3)

    def uids(self, kind):
        return {name: item["metadata"]["uid"] for name, item in self.plane.objects(kind).items()}

    def claims(self):
        return self.uids("persistentvolumeclaims")

    def ids(self):
        return {number: replica.status("replica") for number, replica in dict(self.kubelet.replicas).items()}

    def wait_for_controller(self):
        self.shell("kubectl wait statefulset/locks --timeout=60s --for=jsonpath='{.status.observedGeneration}'="
                   "$(kubectl get statefulset locks -o jsonpath='{.metadata.generation}')")

    def hold_unready(self, pod, ready):
        self.kubelet.held_unready.add(pod)
        self.shell(f"kubectl wait pdb/locks --timeout=60s --for=jsonpath='{{.status.currentHealthy}}'={ready}")

    def is_being_deleted(self, pod):
        return "deletionTimestamp" in self.plane.objects("pods")[pod]["metadata"]

    def check(self, voters):
        """The pods are the voters, have all acknowledged words, and take another word."""
        replicas = self.kubelet.replicas
        wait_until(lambda: sorted(replicas) == list(range(voters)), f"{voters} pods run")

        def are_the_voters():
            members = replicas[0].status("members")
            return "learner" not in members and sorted(re.findall(r"(\d+)=", members)) == sorted(self.ids().values())

        wait_until(are_the_voters, "the pods are the voters")
        for replica in replicas.values():
            # A write whose outcome was unknown is repeated, and may count twice.
            assert list(dict.fromkeys(replica.insist("list").split())) == self.words
        self.words.append(f"word-{len(self.words)}")
        replicas[0].insist(f"append {self.words[-1]}")


def test_growth_and_shrinking(site):
    site.shell("grow_to 5")
    site.check(voters=5)
    claims, pods = site.claims(), site.uids("pods")
    site.shell("kubectl apply -f locks.yaml")
    site.wait_for_controller()
    assert "Use shrink" in site.refuses("grow_to 4")
    assert site.shell("pod_count") == "5" and site.uids("pods") == pods

    assert "--replicas 5" in site.shell("stop_all")
    assert not site.uids("pods")
    site.shell("kubectl scale statefulset locks --replicas 3 && wait_for_pods")
    pods = site.uids("pods")
    assert "There are 5 voters" in site.refuses("replace_volume 0")
    assert "There are 5 voters" in site.refuses("roll_out")
    assert site.uids("pods") == pods
    site.shell("grow_to 5")
    site.check(voters=5)
    assert site.claims() == claims

    site.shell("shrink")
    site.check(voters=4)
    del claims["data-locks-4"]
    assert site.claims() == claims
    site.shell("grow_to 5")
    site.check(voters=5)

    site.shell(f"admin 0 remove {site.ids()[4]}")  # As after a removal that failed, and took effect later.
    site.hold_unready("locks-4", ready=4)
    site.hold_unready("locks-1", ready=3)
    shrink = site.begin("shrink")
    wait_until(lambda: "locks-0 condition met" in pathlib.Path("background.log").read_text(), "it waits for the pods")
    site.wait_for_controller()
    assert shrink.poll() is None and site.shell("pod_count") == "5"
    site.kubelet.held_unready.clear()
    assert shrink.wait(TIMEOUT) == 0
    site.check(voters=4)


def test_dead_machine(site):
    ids = site.ids()
    site.hold_unready("locks-1", ready=2)
    site.kubelet.on_dead_machine.add(site.uids("pods")["locks-1"])
    replacement = site.begin("replace_volume 1")
    wait_until(lambda: site.is_being_deleted("locks-1") and 1 not in site.kubelet.replicas, "the deletion is stuck")
    site.kubelet.held_unready.clear()
    site.shell("release_pod 1")
    assert replacement.wait(TIMEOUT) == 0
    site.check(voters=3)
    assert site.ids()[1] != ids[1]


def test_volumes(site):
    claims, ids = site.claims(), site.ids()
    site.hold_unready("locks-1", ready=2)
    assert "no majority" in site.refuses("replace_volume 0")
    assert site.claims() == claims
    site.kubelet.held_unready.clear()
    site.shell("wait_for_pods")
    site.shell("replace_volume 0")
    site.check(voters=3)
    assert site.ids()[0] != ids[0]

    site.shell(f"admin 0 remove {ids[2]} && kubectl scale statefulset locks --replicas 2")  # The volume stays.
    site.check(voters=2)
    site.shell("kubectl scale statefulset locks --replicas 3")
    wait_until(lambda: site.kubelet.replicas.get(2), "the pod runs again").says("empty its data directory")
    site.shell("replace_volume 2")
    site.check(voters=3)

    site.shell("wait_for_pods")
    for voters in 2, 1:
        site.shell("shrink")
        site.check(voters)
    assert "without a voter" in site.refuses("shrink")
    site.check(voters=1)
    assert list(site.claims()) == ["data-locks-0"]


def test_upgrade(site):
    pods, ids = site.uids("pods"), site.ids()
    site.hold_unready("locks-1", ready=2)
    edit_manifest("image: locks:1", "image: locks:2")
    upgrade = site.begin("roll_out")
    wait_until(lambda: pathlib.Path("background.log").read_text().count("disruption budget") >= 2, "evictions are refused")
    site.wait_for_controller()
    assert site.uids("pods") == pods

    def has_ended():
        ready = [pod for pod in site.plane.objects("pods").values() if "deletionTimestamp" not in pod["metadata"]
                 and any(c["type"] == "Ready" and c["status"] == "True" for c in pod["status"].get("conditions", []))]
        assert len(ready) >= 2, "the majority is down"
        return upgrade.poll() is not None

    site.kubelet.held_unready.clear()
    for name, uid in pods.items():
        wait_until(lambda: has_ended() or site.uids("pods").get(name) != uid, f"{name} is evicted")
    wait_until(has_ended, "the upgrade ends")
    assert upgrade.wait(TIMEOUT) == 0
    assert [pod["spec"]["containers"][0]["image"] for pod in site.plane.objects("pods").values()] == ["locks:2"] * 3
    site.check(voters=3)
    assert site.ids() == ids


def test_older_stateful_set(site):
    shutil.copy("locks.yaml", "current.yaml")
    edit_manifest("  updateStrategy: {type: OnDelete}\n", "  replicas: 3\n")
    edit_manifest("whenScaled: Retain", "whenScaled: Delete")
    site.shell("kubectl apply -f locks.yaml")
    site.wait_for_controller()
    claims, pods = site.claims(), site.uids("pods")
    assert "Replace locks.yaml first" in site.refuses("take_over")
    shutil.copy("current.yaml", "locks.yaml")
    site.shell("take_over")
    site.wait_for_controller()
    assert site.shell("pod_count") == "3" and site.uids("pods") == pods
    assert site.shell("kubectl get statefulset locks -o jsonpath='{.spec.updateStrategy.type}'") == "OnDelete"
    site.shell("stop_all")
    site.shell("kubectl scale statefulset locks --replicas 3 && wait_for_pods")
    site.check(voters=3)
    assert site.claims() == claims

    # A StatefulSet from `kubectl create` lacks this annotation.
    site.shell("kubectl annotate statefulset locks kubectl.kubernetes.io/last-applied-configuration-")
    site.shell("take_over")
    assert site.shell("pod_count") == "3"


def test_deleted_manifests(site):
    claims = site.claims()
    made = [(claim["spec"], claim["metadata"]["labels"]) for claim in site.plane.objects("persistentvolumeclaims").values()]
    assert made == [made[0]] * 3
    site.shell("kubectl delete --ignore-not-found -f locks-init.yaml -f locks.yaml")
    wait_until(lambda: not site.uids("pods"), "the pods are gone")
    assert "already exists" in site.refuses("create_cluster")
    assert site.claims() == claims
    site.shell("kubectl apply -f locks.yaml && grow_to 3")
    site.check(voters=3)


def test_recovery(site):
    assert "Stop all replicas first" in site.refuses("inspect 2")
    assert site.kubelet.replicas[2].insist("list").split()[-1] == site.words[-1]
    site.shell("stop_all")
    site.shell("kubectl delete pvc/data-locks-0")
    inspection = site.shell("inspect 2")
    assert "damage: none" in inspection
    survivor = re.search(r"replica: (\d+)", inspection)[1]
    site.shell(f"recover_from 2 {survivor} 1")
    site.check(voters=3)

    site.shell("stop_all")
    interrupted = site.begin("offline 0 sh -c 'echo working; sleep 600'")
    wait_until(lambda: "working" in pathlib.Path("background.log").read_text(), "the command runs")
    os.killpg(interrupted.pid, signal.SIGINT)
    wait_until(lambda: not site.uids("pods"), "the pod releases the volume")


def test_backup(site):
    site.shell("back_up")
    archive, in_backup = pathlib.Path("locks-backup.tar"), list(site.words)
    content = archive.read_bytes()
    assert archive.stat().st_mode & 0o777 == 0o600
    assert not list(pathlib.Path("backups").glob("*/*"))
    site.check(voters=3)
    assert "Stop all replicas first" in site.refuses("restore_backup 0 1 2")

    site.shell("stop_all")
    site.refuses("back_up")
    site.shell("admin() { true; }; back_up; true")  # Only the copy fails.
    assert archive.read_bytes() == content

    site.shell("echo damaged >backup; tar -cf locks-backup.tar backup")
    site.refuses("restore_backup 0 1 2")
    assert len(list(pathlib.Path("volumes").glob("*/replica"))) == 3
    archive.write_bytes(content)
    interruption = "source <(sed 's/offline 0 mv.*/fail interrupted/' kubernetes.sh)"
    assert "interrupted" in site.refuses(f"{interruption}; restore_backup 0 1")
    site.shell("restore_backup 0 1 2")
    assert len(list(pathlib.Path("volumes").glob("*/replica.old-*"))) == 3
    assert not list(pathlib.Path("volumes").glob("*/backup*"))
    site.words = in_backup
    site.check(voters=3)


def run_with(make_site, test):
    with scratch_directory():
        network = reserve_network()
        write_files()
        plane = ControlPlane(f"{network}.100")
        with contextlib.closing(Kubelet(plane, network)) as kubelet:
            try:
                test(make_site(plane, kubelet))
            except BaseException:
                for number, replica in dict(kubelet.replicas).items():
                    print(f"--- locks-{number}\n{replica.log[-1500:]}")
                raise


if __name__ == "__main__":
    run_with(Installation, globals()["test_" + sys.argv[1]])
