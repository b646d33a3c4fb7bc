"""A testbed of kvstore with a combination of the set-ups that setups.py names."""
import shutil
import subprocess
import threading
import time
from collections.abc import Iterable

import faults
from harness.calls import PATIENCE_SECONDS
from harness.certificates import CertificateAuthority
from harness.members import environment, wait_until
from testbed import FOUNDERS, NEWCOMER, Programs, Testbed, encoded

WITNESS = NEWCOMER + 1
# The rows whose answers a set-up is meant to change.
CHANGED_ROWS = {
    "auth": {"Authenticate", "AuthEnable", "AuthDisable", "AuthStatus", "Downgrade"},
    "witness": {"Downgrade", "MemberAdd.voter"},
    "compaction": {"Compact", "HashKV", "Watch.history", "Watch.history!"},
}
# These states bring a history of their own.
UNSUITED_STATES = {"founder-late", "upgrade-older-leader", "upgrade-newer-leader", "compaction"}


def without_setups(answer: str) -> str:
    """Returns the answer as a cluster without a witness would give it."""
    return answer.replace(", witness without client URLs", "")


class SetupTestbed(Testbed):
    """The witness is a fourth voter, so the cluster survives the same failures as one without it."""

    def __init__(self, programs: Programs, directory: str, host: str, port: int, setups: tuple[str, ...]) -> None:
        super().__init__(programs, directory, host, port)
        self.setups = setups
        self.skipped_rows = set().union(*(CHANGED_ROWS.get(name, ()) for name in setups))
        self.witness: subprocess.Popen | None = None
        self.has_witness = False
        self.flags.append("--auth-token-ttl=100000")
        if "compaction" in setups:
            self.flags.append("--auto-compaction-retention=5s")
        if "tls" in setups:
            self._use_tls()

    def client(self, member: int) -> str:
        return self.client_url(member).partition("://")[2]

    def options(self, member: int) -> dict[str, str]:
        options = super().options(member)
        options["initial-cluster"] += f",witness={self.peer(WITNESS)}" if self.has_witness else ""
        return options

    def found(self, founders: Iterable[int] = FOUNDERS) -> None:
        """If the cluster is upgraded, the last release takes all earlier steps."""
        if "upgraded" in self.setups:
            self.program = self.programs.older
        for member in founders if "small-disk" in self.setups else ():
            faults.give_small_disk(self, member)
        super().found(founders)
        self.must(0, "KV/Put", {"key": encoded("older"), "value": encoded("x" * 5000)})
        for name, step in (("auth", self._enable_auth), ("restored", self._restore), ("witness", self._add_witness),
                           ("upgraded", self._upgrade), ("backups", self._start_backups)):
            if name in self.setups:
                step()
        self.make_leader(0, founders)

    def _use_tls(self) -> None:
        self.scheme = "https"
        for prefix in ("peer-", ""):
            authority = CertificateAuthority(f"{self.directory}/{prefix}ca")
            certificate, key = authority.issue("member", f"IP:{self.host},IP:127.0.0.1")
            self.flags += [f"--{prefix}cert-file={certificate}", f"--{prefix}key-file={key}",
                           f"--{prefix}trusted-ca-file={authority.path('ca.pem')}"]
        self.caller.defaults |= {"ca": authority.path("ca.pem"), "certificate": authority.path("member")}

    def _enable_auth(self) -> None:
        self.must(0, "Auth/UserAdd", {"name": "root", "password": "secret"})
        self.must(0, "Auth/UserGrantRole", {"user": "root", "role": "root"})
        self.must(0, "Auth/AuthEnable", {})
        self._log_in()

    def _log_in(self) -> None:
        login = (0, "Auth/Authenticate", {"name": "root", "password": "secret"})
        wait_until("root logs in", lambda: bool(self.attempt(*login).messages))
        self.caller.defaults["headers"] = {"authorization": self.must(*login)["token"]}

    def _restore(self) -> None:
        def snapshot(action: str, *flags: str) -> None:
            subprocess.run([self.program, "snapshot", action, f"{self.directory}/backup.db", *flags], check=True, capture_output=True)

        for member in FOUNDERS:
            self.kill(member)
        snapshot("save", f"--data-dir={self.data(0)}")
        for member in FOUNDERS:
            shutil.rmtree(f"{self.data(member)}/member")
            own = ("name", "data-dir", "initial-advertise-peer-urls", "initial-cluster", "initial-cluster-token")
            snapshot("restore", *(f"--{name}={self.options(member)[name]}" for name in own), "--bump-revision=1000", "--mark-compacted")
            self.start_member(member)
        if "auth" in self.setups:
            self._log_in()
        self.wait_until_serving(FOUNDERS)
        self.compacted = int(self.status(0)["header"]["revision"])

    def _add_witness(self) -> None:
        self.must(0, "Cluster/MemberAdd", {"peerURLs": [self.peer(WITNESS)], "isLearner": True})
        self.has_witness = True
        self._start_witness()

    def _start_witness(self) -> None:
        options = self.options(0) | {
            "name": "witness", "witness": "true", "data-dir": f"{self.directory}/witness", "initial-cluster-state": "existing",
            "listen-peer-urls": self.peer(WITNESS), "initial-advertise-peer-urls": self.peer(WITNESS),
            "listen-client-urls": self.client_url(WITNESS), "advertise-client-urls": self.client_url(WITNESS)}
        with open(f"{self.directory}/witness.log", "ab") as log:
            self.witness = subprocess.Popen([self.program, *(f"--{name}={value}" for name, value in options.items()), *self.flags],
                                            stdout=log, stderr=subprocess.STDOUT, env=environment())
        self.cleanup.enter_context(self.witness)
        self.cleanup.callback(self.witness.kill)
        wait_until("the witness is ready", lambda: self.page_status(WITNESS, "/readyz") == 200)

    def _upgrade(self) -> None:
        self.program = self.programs.server
        for member in FOUNDERS:
            self.restart(member)
        if self.witness:
            self.witness.terminate()
            self.witness.wait()
            self._start_witness()

    def _start_backups(self) -> None:
        def back_up() -> None:
            while not is_over.wait(0.5):
                self.caller.finish(self.send(1, "Maintenance/Snapshot", {}), time.monotonic() + PATIENCE_SECONDS)

        self.must(1, "Maintenance/Snapshot", {})
        is_over = threading.Event()
        thread = threading.Thread(target=back_up)
        thread.start()
        self.cleanup.callback(thread.join)
        self.cleanup.callback(is_over.set)
