#!/usr/bin/env python3
"""Runs the commands of the pages in PAGES, and checks that each runbook does what its page says.

The addresses 10.0.0.x of the pages become 127.0.0.x.

Exit status: 0 all cases hold, 1 not, 77 etcdctl is not installed.
"""
import json
import os
import pathlib
import shutil
import ssl
import subprocess
import sys

from harness import pages
from harness.cases import Failed, Skipped, expect, run, title
from harness.members import STEP_SECONDS, environment, wait_until
from harness.steps import REMOVED, ended, must, refusal, status

PREFIX = "runbook: "
PAGES = ("runbooks", "tls", "auth", "backup", "witness")
BLOCKS = {name: text for page in PAGES for name, text in pages.blocks(f"docs/kvstore/{page}.md").items()}


class Operator:
    """Types commands into a shell, and looks after the members that they start. Begins with three of them."""

    def __init__(self, cluster, starter="start_member", first="bootstrap"):
        self.cluster = cluster
        cluster.names.clear()
        cluster.processes.clear()
        self.shell = {**environment(), "BASH_FUNC_kvstore%%": f'() {{ exec "{cluster.program}" "$@"; }}',
                      "BASH_FUNC_etcd%%": '() { exec etcd "$@"; }'}
        for definitions in ("before all runbooks", "before runbooks with backups", "before runbooks with etcd"):
            self.type(self.filled(BLOCKS[definitions]))
        self.carry_out(BLOCKS[PREFIX + first].replace("start_member", starter))

    def filled(self, text):
        """With the addresses and directories of this test."""
        for shown, here in (("10.0.0.", "127.0.0."), (":2379", f":{self.cluster.port}"),
                            (":2380", f":{self.cluster.port + 1}"), ("/var/lib/kvstore", self.cluster.directory),
                            ("/etc/kvstore", f"{self.cluster.directory}/keys"), ("/var/backups", self.cluster.directory),
                            ("/var/lib/etcd", f"{self.cluster.directory}/etcd")):
            text = text.replace(shown, here)
        return text

    def follow(self, runbook):
        self.carry_out(BLOCKS[PREFIX + runbook])

    def carry_out(self, block):
        for command in pages.commands(self.filled(block)):
            if command.startswith(("start_member ", "start_etcd ")):
                self.start(command)
            else:
                self.wait_until_ready()
                self.type(command)
        self.wait_until_ready()

    def type(self, command):
        """What it sets is there for those after it."""
        variables = pathlib.Path(self.cluster.directory, "variables")
        done = subprocess.run(["bash", "-c", f'set -ea\n{command}\nenv --null >"$0"', variables], env=self.shell,
                              capture_output=True, text=True, timeout=STEP_SECONDS, check=False)
        if done.returncode != 0:
            raise Failed(f"{command}\n{done.stdout}{done.stderr}")
        self.shell = dict(each.split("=", 1) for each in variables.read_text(encoding="utf-8").split("\0") if each)

    def start(self, command):
        """One that runs already is stopped first: its shell is busy until then."""
        name = command.split()[1]
        if name not in self.cluster.names:
            self.cluster.names.append(name)
            self.cluster.processes.append(None)
        member = self.cluster.names.index(name)
        if self.cluster.processes[member] is not None:
            self.wait_until_ready()
            self.cluster.processes[member].terminate()
            self.cluster.processes[member].wait(STEP_SECONDS)
        with open(f"{self.cluster.data(member)}.log", "wb") as log:
            self.cluster.processes[member] = subprocess.Popen(
                ["bash", "-c", command], env=self.shell, stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT)

    def wait_until_ready(self):
        for member, process in enumerate(self.cluster.processes):
            if process is None:
                continue
            wait_until(f"{self.cluster.names[member]} is ready",
                       lambda member=member, process=process: self.is_ready(member) or process.poll() is not None)
            if not self.is_ready(member):
                raise Failed(f"{self.cluster.names[member]} does not start")

    def is_ready(self, member):
        return any(line in self.cluster.log(member) for line in (" I | ready: ", "ready to serve client requests"))

    def lose(self, name):
        """For good, though not all of its files are gone."""
        member = self.cluster.names.index(name)
        self.cluster.kill(member)
        shutil.rmtree(f"{self.cluster.data(member)}/member/wal")

    def lose_all(self):
        """Kills all members and deletes their data directories."""
        for member in range(len(self.cluster.names)):
            self.cluster.kill(member)
            shutil.rmtree(self.cluster.data(member))

    def keys(self, *options):
        """All keys with their values, revisions and leases, as etcdctl prints them."""
        return json.loads(must(["get", "", "--prefix", "-w", "json", *options], self.client(1))).get("kvs", [])

    def client(self, host):
        return self.filled(f"10.0.0.{host}:2379")

    def put(self, key, host=1):
        must(["put", key, "x"], self.client(host))

    def expect_members(self, asked, scheme="http", /, **hosts):
        """They have started at these hosts, and hold what was put before."""
        wanted = {(name, self.filled(f"{scheme}://10.0.0.{host}:2380"), "started") for name, host in hosts.items()}

        def known():
            lines = must(["member", "list"], self.client(asked)).splitlines()
            return {(name, url, state) for _, state, name, url, *_ in (line.split(", ") for line in lines)}

        wait_until(f"the members are {hosts}", lambda: known() == wanted)
        for host in hosts.values():
            wait_until(f"10.0.0.{host} holds what was put", lambda host=host: "before" in must(
                ["get", "before", "--consistency=s"], self.client(host)))


def bootstrap(cluster):
    operator = Operator(cluster)
    operator.put("before")
    operator.expect_members(1, etcd0=1, etcd1=2, etcd2=3)


def add_a_member(cluster):
    operator = Operator(cluster)
    operator.put("before")
    operator.follow("add a member")
    operator.expect_members(4, etcd0=1, etcd1=2, etcd2=3, etcd3=4)


def promote_a_learner(cluster):
    operator = Operator(cluster)
    operator.put("before")
    operator.follow("promote a learner")
    operator.expect_members(4, etcd0=1, etcd1=2, etcd2=3, etcd3=4)
    if "true" in must(["member", "list"], operator.client(1)):
        raise Failed("there is a learner")


def remove_a_member(cluster):
    operator = Operator(cluster)
    operator.put("before")
    operator.follow("remove a member")
    ended(cluster, 2, cluster.processes[2], REMOVED, 0, "member_removed", "was removed from the cluster")
    operator.expect_members(1, etcd0=1, etcd1=2)


def replace_a_lost_member(cluster):
    operator = Operator(cluster)
    operator.put("before")
    operator.lose("etcd2")
    operator.follow("replace a lost member")
    operator.expect_members(3, etcd0=1, etcd1=2, etcd2=3)


def move_the_leader(cluster):
    operator = Operator(cluster)

    def leads():
        found = status(operator.client(2))
        return found["leader"] == found["header"]["member_id"]

    if leads():
        operator.type('etcdctl move-leader "$(id_of etcd2)"')
    if leads():
        raise Failed("etcd1 leads already")
    operator.follow("move the leader")
    if not leads():
        raise Failed("another one leads")


def give_a_member_a_new_address(cluster):
    operator = Operator(cluster)
    operator.put("before")
    operator.follow("give a member a new address")
    operator.expect_members(1, etcd0=1, etcd1=2, etcd2=4)
    expect(cluster.log(0) + cluster.log(1), "peer_moved")
    if "other_cluster" in cluster.log(2):
        raise Failed("it warns of an --initial-cluster that was not given")


def encrypt(cluster):
    """Returns the operator of a cluster whose members speak with each other over TLS alone."""
    operator = Operator(cluster)
    operator.put("before")
    operator.type(operator.filled(BLOCKS["before runbooks with certificates"]))
    operator.follow("encrypt a running cluster")
    return operator


def encrypt_a_running_cluster(cluster):
    operator = encrypt(cluster)
    operator.expect_members(1, "https", etcd0=1, etcd1=2, etcd2=3)
    cluster.kill(0)
    operator.put("after", host=2)


def rotate_a_certificate(cluster):
    operator = encrypt(cluster)
    host, port = operator.filled("10.0.0.1:2380").split(":")
    before = ssl.get_server_certificate((host, int(port)))
    operator.follow("rotate a certificate")
    wait_until("the new certificate is shown", lambda: ssl.get_server_certificate((host, int(port))) != before)
    operator.expect_members(1, "https", etcd0=1, etcd1=2, etcd2=3)


def give_a_member_with_a_certificate_a_new_address(cluster):
    operator = encrypt(cluster)
    operator.follow("give a member with a certificate a new address")
    operator.expect_members(1, "https", etcd0=1, etcd1=2, etcd2=4)


def recover_from_a_loss_of_quorum(cluster):
    """Others are added to what is left."""
    operator = Operator(cluster)
    operator.put("before")
    operator.expect_members(1, etcd0=1, etcd1=2, etcd2=3)
    operator.lose("etcd1")
    operator.lose("etcd2")
    operator.follow("recover from a loss of quorum")
    operator.expect_members(1, etcd0=1)
    operator.follow("add a member")
    operator.expect_members(4, etcd0=1, etcd3=4)


def roles_for_a_service_registry(cluster):
    operator = Operator(cluster)
    for runbook in ("enable authentication", "roles for a service registry", "log in with curl"):
        operator.follow(runbook)
    as_mail = "ETCDCTL_USER=mail:mail-password etcdctl"
    operator.type(f"{as_mail} put /services/mail/host1 x && {as_mail} get --prefix /services/")
    operator.type(f"{as_mail} put /services/web/host1 x 2>&1 | grep 'permission denied'")
    operator.type("env -u ETCDCTL_USER etcdctl get --prefix /services/ 2>&1 | grep 'user name is empty'")


def reset_a_lost_root_password(cluster):
    operator = Operator(cluster)
    operator.follow("enable authentication")
    operator.follow("reset a lost root password")
    expect(must(["--user=root:new-password", "user", "list"], operator.client(1)), "root")
    operator.type("etcdctl --user=root:change-me user list 2>&1 | grep 'authentication failed'")


def fill(operator):
    """Writes keys that a backup could mishandle: overwritten, empty, binary, large, and attached to a lease."""
    client = operator.client(1)
    operator.put("before")
    must(["put", "before", "again"], client)
    must(["put", "empty", ""], client)
    must(["put", os.fsdecode(b"binary \xff\n")], client, bytes(range(256)))
    must(["put", "large"], client, b"x" * (1 << 20))
    must(["put", "leased", "x", "--lease", must(["lease", "grant", "600"], client).split()[1]], client)


def contents(operator):
    """Returns the keys, their oldest history and the leases."""
    return operator.keys(), operator.keys("--rev=2"), must(["lease", "list"], operator.client(1))


def expect_contents(operator, wanted):
    if contents(operator) != wanted:
        raise Failed("the keys, their history or the leases differ from those that were saved")


def operator_of_etcd(cluster):
    """Returns the operator of three etcd members with some keys."""
    if shutil.which("etcd") is None:
        raise Skipped("etcd is not installed (Debian package etcd-server)")
    operator = Operator(cluster, "start_etcd")
    fill(operator)
    return operator


def nightly_backup(cluster):
    operator = Operator(cluster)
    fill(operator)
    expired = pathlib.Path(cluster.directory, "kvstore-2000-01-01.db")
    expired.touch()
    os.utime(expired, (0, 0))
    operator.follow("nightly backup")
    if [str(path) for path in expired.parent.glob("kvstore-*")] != [operator.shell["backup"]]:
        raise Failed("the new backup is not the only one")


def expect_restore(operator, wanted):
    """Loses all members and restores the backup. The revision must be beyond those that clients have seen."""
    operator.put("after the backup")
    seen = status(operator.client(1))["header"]["revision"]
    operator.lose_all()
    operator.follow("restore after losing everything")
    if operator.keys() != wanted:
        raise Failed("the restored keys differ from those at the time of the backup")
    expect(must(["lease", "list"], operator.client(1)), "found 1 leases")
    expect(refusal(["get", "before", f"--rev={seen}"], operator.client(1)), "has been compacted")
    operator.expect_members(1, etcd0=1, etcd1=2, etcd2=3)


def restore_after_losing_everything(cluster):
    operator = Operator(cluster)
    fill(operator)
    operator.follow("nightly backup")
    expect_restore(operator, operator.keys())
    operator.follow("add a member")
    operator.expect_members(4, etcd0=1, etcd1=2, etcd2=3, etcd3=4)


def export_from_a_stopped_member(cluster):
    operator = Operator(cluster)
    fill(operator)
    must(["get", "leased"], operator.client(3))  # a linearizable read waits until etcd2 has applied all writes
    cluster.terminate(2)
    operator.follow("export from a stopped member")
    operator.carry_out("start_member etcd2 10.0.0.3")
    expect_restore(operator, operator.keys())


def move_from_etcd(cluster):
    """The data then moves back."""
    operator = operator_of_etcd(cluster)
    for runbook in ("move from etcd", "move back to etcd"):
        operator.put(f"before the {runbook}")
        wanted = contents(operator)
        operator.follow("save the last snapshot")
        cluster.stop()
        shutil.rmtree(operator.filled("/var/lib/etcd"), ignore_errors=True)
        operator.follow(runbook)
        operator.expect_members(1, etcd0=1, etcd1=2, etcd2=3)
        expect_contents(operator, wanted)


def adopt_a_stopped_etcd_member(cluster):
    operator = operator_of_etcd(cluster)
    wanted = contents(operator)
    cluster.stop()
    operator.follow("adopt a stopped etcd member")
    operator.expect_members(1, etcd0=1)
    expect_contents(operator, wanted)
    operator.put("after the adoption")
    cluster.stop()
    operator.carry_out(BLOCKS[PREFIX + "undo an adoption"] + "start_etcd etcd1 10.0.0.2")  # etcd needs its old quorum
    expect_contents(operator, wanted)


WITH_A_WITNESS = "before runbooks with a witness"


def operator_of_two_sites(cluster):
    """Returns the operator of etcd0, etcd1 and a witness, which are in step and hold the key "before"."""
    operator = Operator(cluster, first="set up a witness")
    operator.type(operator.filled(BLOCKS[WITH_A_WITNESS]))
    operator.put("before")
    expect_two_sites(operator)
    return operator


def expect_two_sites(operator):
    """The cluster has etcd0, etcd1 and a witness that votes and has no client URLs. Both sites are in step."""
    wanted = {(name, "started", operator.filled(client), "false") for name, client in (
        ("etcd0", "http://10.0.0.1:2379"), ("etcd1", "http://10.0.0.2:2379"), ("witness", ""))}

    def known():
        lines = must(["member", "list"], operator.client(1)).splitlines()
        return {(name, state, client, learner) for _, state, name, _, client, learner in (line.split(", ") for line in lines)}

    wait_until("the members are two data members and a witness", lambda: known() == wanted)
    operator.type("until in_step; do sleep 0.1; done")


def expect_to_survive(operator, lost, host, key):
    """Kills the member `lost`. The member at `host` then accepts writes, and has the key."""
    operator.cluster.kill(operator.cluster.names.index(lost))
    wait_until(f"the cluster continues without {lost}", lambda: operator.cluster.is_healthy(operator.client(host)))
    operator.put(f"without {lost}", host)
    expect(must(["get", key], operator.client(host)), key)


def lose_site_b(operator):
    """Site A then holds the only copy of the key "alone"."""
    operator.cluster.kill(operator.cluster.names.index("etcd1"))
    operator.follow("lose a site")
    operator.put("alone")
    site_a = operator.client(1)  # in_step must also fail if it asks only members that respond
    operator.type(f"if ETCDCTL_ENDPOINTS={site_a} in_step; then false; fi")
    expect(operator.cluster.log(0), "relies_on_witness")


def add_a_witness(cluster):
    """Three data members become two and a witness."""
    operator = Operator(cluster)
    operator.put("before")
    operator.type(operator.filled(BLOCKS[WITH_A_WITNESS]))
    operator.follow("add a witness")
    operator.follow("remove the third data member")
    ended(cluster, 2, cluster.processes[2], REMOVED, 0, "member_removed")
    expect_two_sites(operator)
    expect_to_survive(operator, "etcd0", 2, "before")


def bring_a_site_back_with_its_data(cluster):
    operator = operator_of_two_sites(cluster)
    lose_site_b(operator)
    operator.follow("bring a site back with its data")
    expect_to_survive(operator, "etcd0", 2, "alone")


def bring_a_site_back_with_an_empty_disk(cluster):
    operator = operator_of_two_sites(cluster)
    lose_site_b(operator)
    operator.follow("bring a site back with an empty disk")
    expect_two_sites(operator)
    expect_to_survive(operator, "etcd0", 2, "alone")


def replace_the_witness(cluster):
    operator = operator_of_two_sites(cluster)
    operator.lose("witness")
    operator.put("without the witness")
    operator.follow("replace the witness")
    expect_two_sites(operator)
    expect_to_survive(operator, "etcd0", 2, "without the witness")


def lose_the_remaining_site(cluster):
    """The site that is behind does not take over by itself. The runbook keeps what it had, and both sites are rebuilt."""
    operator = operator_of_two_sites(cluster)
    lose_site_b(operator)
    seen = status(operator.client(1))["header"]["revision"]
    operator.lose("etcd0")
    operator.start(operator.filled("start_member etcd1 10.0.0.2"))
    witness = cluster.names.index("witness")
    before = len(cluster.log(witness))
    wait_until("the witness refuses site B twice", lambda: cluster.log(witness)[before:].count("W | candidate_behind") >= 2)
    if operator.is_ready(cluster.names.index("etcd1")):
        raise Failed("the site that is behind has found a leader")
    cluster.stop()

    operator.follow("lose the remaining site")
    if must(["get", "", "--prefix", "--keys-only"], operator.client(2)).split() != ["before"]:
        raise Failed("the new cluster does not have exactly the keys of site B")
    if status(operator.client(2))["header"]["revision"] <= seen:
        raise Failed("the new cluster uses the revisions of lost writes again")

    shutil.rmtree(cluster.data(cluster.names.index("etcd0")))
    operator.carry_out(BLOCKS[PREFIX + "promote a learner"].replace("etcd3", "etcd0").replace("10.0.0.4", "10.0.0.1"))
    operator.follow("add a witness")
    expect_two_sites(operator)


CASES = [bootstrap, add_a_member, promote_a_learner, remove_a_member, replace_a_lost_member, move_the_leader,
         give_a_member_a_new_address, encrypt_a_running_cluster, rotate_a_certificate,
         give_a_member_with_a_certificate_a_new_address, recover_from_a_loss_of_quorum, nightly_backup,
         restore_after_losing_everything, export_from_a_stopped_member, move_from_etcd, adopt_a_stopped_etcd_member,
         roles_for_a_service_registry, reset_a_lost_root_password, add_a_witness, bring_a_site_back_with_its_data,
         bring_a_site_back_with_an_empty_disk, replace_the_witness, lose_the_remaining_site]
# A case follows the runbook of its own name. These runbooks share a case with their counterpart.
PAIRED = ["save the last snapshot", "move back to etcd", "undo an adoption", "enable authentication", "log in with curl",
          "set up a witness", "remove the third data member", "lose a site"]


if __name__ == "__main__":
    tested = {PREFIX + name for name in [*map(title, CASES), *PAIRED]}
    if untested := {name for name in BLOCKS if name.startswith(PREFIX)} - tested:
        sys.exit(f"no case for {untested}")
    sys.exit(run(CASES, __doc__, "runbooks.data"))
