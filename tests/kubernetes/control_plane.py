"""etcd, Kubernetes' API server and its controllers on a loopback address. Their files are in the current directory."""
import http.client
import json
import os
import pathlib
import secrets
import ssl

from harness import PORT, TIMEOUT, Process, run, wait_until

TOOLS = pathlib.Path(os.environ["KUBERNETES_TOOLS"])
STORE_PORT, STORE_PEER_PORT, API_PORT = PORT + 1, PORT + 2, PORT + 3
CONTROLLERS = "statefulset,job,garbagecollector,pvc-protection,disruption"


def start(program, options):
    with open(f"{program}.log", "w") as log:
        Process([TOOLS / program, *options.split()], stdout=log, stderr=log)


class ControlPlane:
    def __init__(self, host):
        self.host, self.token = host, secrets.token_hex()
        self.config = pathlib.Path("kubeconfig").resolve()
        run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=api", "-addext",
             f"subjectAltName=IP:{host}", "-keyout", "api.key", "-out", "api.crt"])
        self.tls = ssl.create_default_context(cafile="api.crt")
        self.write_credentials()
        store, peer = f"http://{host}:{STORE_PORT}", f"http://{host}:{STORE_PEER_PORT}"
        start("etcd", f"--data-dir etcd --unsafe-no-fsync --listen-client-urls {store} --advertise-client-urls {store} "
                      f"--listen-peer-urls {peer} --initial-advertise-peer-urls {peer} --initial-cluster default={peer}")
        start("kube-apiserver", f"--etcd-servers {store} --bind-address {host} --advertise-address {host} "
                                f"--secure-port {API_PORT} --tls-cert-file api.crt --tls-private-key-file api.key "
                                "--token-auth-file tokens --endpoint-reconciler-type none "
                                "--disable-admission-plugins ServiceAccount --service-account-issuer test "
                                "--service-account-key-file api.key --service-account-signing-key-file api.key")
        wait_until(lambda: self.is_up("/livez"), "the API server runs")
        wait_until(lambda: self.is_up("/readyz") and self.is_up("/api/v1/namespaces/default"), "the API server is ready")
        start("kube-controller-manager",
              f"--kubeconfig {self.config} --secure-port 0 --leader-elect=false --controllers {CONTROLLERS}")

    def write_credentials(self):
        pathlib.Path("tokens").write_text(f"{self.token},tester,tester,system:masters\n")
        server = {"server": f"https://{self.host}:{API_PORT}", "certificate-authority": "api.crt"}
        self.config.write_text(json.dumps({
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "test", "cluster": server}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }))

    def request(self, method, path, body=None):
        """Returns the status and the body of the response."""
        content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
        connection = http.client.HTTPSConnection(self.host, API_PORT, context=self.tls, timeout=TIMEOUT)
        try:
            connection.request(method, path, body and json.dumps(body),
                               {"Authorization": f"Bearer {self.token}", "Content-Type": content_type})
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def is_up(self, path):
        try:
            return self.request("GET", path)[0] == 200
        except OSError:
            return False

    def objects(self, kind):
        """The objects of a kind of the core API, by name."""
        status, body = self.request("GET", f"/api/v1/namespaces/default/{kind}")
        assert status == 200, body
        return {item["metadata"]["name"]: item for item in json.loads(body)["items"]}

    def change_pod(self, method, path, body):
        """The pod may have been deleted or replaced meanwhile."""
        status, response = self.request(method, f"/api/v1/namespaces/default/pods/{path}", body)
        assert status < 300 or status in (404, 409), response
