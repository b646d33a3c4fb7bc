"""A kube-apiserver on loopback, and requests to it."""
import contextlib
import http.client
import json
import pathlib
import re
import secrets
import ssl
import subprocess
from collections.abc import Iterator
from typing import Any

from harness.members import wait_until

Object = dict[str, Any]

START_SECONDS = 180
REQUEST_SECONDS = 30
INITIALIZATIONS = re.compile(r"^apiserver_watch_cache_initializations_total\{(.*)\} (\d+)$", re.MULTILINE)


class Refused(Exception):
    """A request got an error or no answer. A write may have been carried out all the same."""


class ApiServer:
    """Its keys, its certificate and its log are in `directory`. Thread-safe."""

    def __init__(self, program: str, directory: pathlib.Path, port: int, stores: list[str]) -> None:
        self.port = port
        self.log_path = directory / "kube-apiserver.log"
        self._token = secrets.token_hex(16)
        key, certificate, tokens = (directory / name for name in ("key.pem", "certificate.pem", "tokens.csv"))
        tokens.write_text(f"{self._token},judge,judge,system:masters\n", encoding="ascii")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=kube-apiserver", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key,
                        "-out", certificate], capture_output=True, check=True)
        self._tls = ssl.create_default_context(cafile=certificate)
        self.kubeconfig = directory / "kubeconfig"
        self.kubeconfig.write_text(json.dumps({
            "clusters": [{"name": "test", "cluster": {"server": f"https://127.0.0.1:{port}", "certificate-authority": certificate.name}}],
            "users": [{"name": "judge", "user": {"token": self._token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "judge"}}], "current-context": "test"}), encoding="ascii")
        options = {
            "etcd-servers": ",".join(stores),
            "bind-address": "127.0.0.1",
            "advertise-address": "127.0.0.1",
            "endpoint-reconciler-type": "none",  # the others refuse to advertise a loopback address
            "secure-port": port,
            "tls-cert-file": certificate,
            "tls-private-key-file": key,
            "token-auth-file": tokens,
            "service-account-issuer": f"https://127.0.0.1:{port}",
            "service-account-key-file": certificate,
            "service-account-signing-key-file": key,
            "service-cluster-ip-range": "10.0.0.0/24",  # addresses that it gives out, and never calls
            "feature-gates": "WatchList=true",  # streaming lists are off in 1.33
            "lease-reuse-duration-seconds": 0,  # each event needs a new lease
        }
        with open(self.log_path, "wb") as log:
            # An empty environment, so that it uses no proxy.
            self._process = subprocess.Popen([program, *(f"--{name}={value}" for name, value in options.items())],
                                             stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT, env={})

    def wait_until_ready(self) -> None:
        def is_ready() -> bool:
            if self._process.poll() is not None:
                raise RuntimeError(f"kube-apiserver has ended; see {self.log_path}")
            with contextlib.suppress(Refused):
                return self.text("GET", "/readyz") == "ok" and bool(self.request("GET", "/api/v1/namespaces/default"))
            return False

        wait_until("kube-apiserver is ready", is_ready, START_SECONDS)

    def kill(self) -> None:
        self._process.kill()
        self._process.wait()

    def log(self) -> list[str]:
        return self.log_path.read_text(encoding="utf-8", errors="replace").splitlines()

    def cache_initializations(self) -> dict[str, int]:
        """How often each resource's cache has been filled from the store."""
        return {labels: int(count) for labels, count in INITIALIZATIONS.findall(self.text("GET", "/metrics"))}

    def text(self, verb: str, path: str, body: Object | None = None) -> str:
        with self._open(verb, path, body, REQUEST_SECONDS) as response:
            return response.read().decode()

    def request(self, verb: str, path: str, body: Object | None = None) -> Object:
        return json.loads(self.text(verb, path, body))

    def watch(self, path: str, seconds: float | None = REQUEST_SECONDS) -> Iterator[Object]:
        """The events of a watch, until it ends. Raises Refused after `seconds` without one."""
        with self._open("GET", path, None, seconds) as response:
            yield from map(json.loads, response)

    @contextlib.contextmanager
    def _open(self, verb: str, path: str, body: Object | None, seconds: float | None) -> Iterator[http.client.HTTPResponse]:
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=seconds, context=self._tls)
        headers = {"Authorization": f"Bearer {self._token}", "Content-Type": "application/json"}
        try:
            connection.request(verb, path, json.dumps(body) if body else None, headers)
            response = connection.getresponse()
            if response.status >= 300:
                raise Refused(f"{verb} {path}: {response.status} {response.read().decode().strip()}")
            yield response
        except (OSError, http.client.HTTPException) as error:
            raise Refused(f"{verb} {path}: {error!r}") from error
        finally:
            connection.close()
