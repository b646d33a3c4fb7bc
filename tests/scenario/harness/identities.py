"""Clusters with auth enabled, one for each way in which a client proves its identity: a simple token, a JWT or a certificate.

Each cluster has the users root and app. The password of a user is password-of-NAME. The name stranger belongs to no user.
"""
import concurrent.futures
import os
import shutil

from harness.cases import Failed
from harness.certificates import CertificateAuthority, jwt_flag
from harness.judges import NOT_INSTALLED, carry_out, holds
from harness.members import SLOWDOWN, Cluster
from harness.steps import must

IDENTITIES = ["simple", "jwt", "certificate"]
USER = "app"
TOKEN_SECONDS = 3
PORTS_PER_CLUSTER = 6


class IdentityCluster(Cluster):
    def __init__(self, program, directory, port, identity):
        super().__init__(program, directory, port, ["--bcrypt-cost=4"])
        self.identity = identity
        self.token_seconds = 0 if identity == "certificate" else TOKEN_SECONDS
        self.ca = None
        if identity == "simple":
            self.flags.append(f"--auth-token-ttl={TOKEN_SECONDS}")
        elif identity == "jwt":
            self.flags.append(jwt_flag(directory, f"{TOKEN_SECONDS}s"))
        else:
            self.ca = CertificateAuthority(f"{directory}/ca")
            for name in ("root", USER, "stranger"):
                self.ca.issue(name)
            certificate, key = self.ca.issue("member")
            self.flags += [f"--cert-file={certificate}", f"--key-file={key}", f"--trusted-ca-file={self.ca.path('ca.pem')}",
                           "--client-cert-auth"]
        self.login = self.acting_as("root")

    def client_url(self, member):
        url = super().client_url(member)
        return url.replace("http://", "https://") if self.ca else url

    def acting_as(self, user):
        """Returns the flags with which etcdctl acts as the user."""
        if self.ca is None:
            return [f"--user={user}:password-of-{user}"]
        return [f"--cacert={self.ca.path('ca.pem')}", f"--cert={self.ca.path(user)}.pem", f"--key={self.ca.path(user)}.key"]

    def run_as(self, user, *arguments, stdin=b""):
        """Returns the output of an etcdctl command that must succeed."""
        return must([*self.acting_as(user), *arguments], self.all_clients(), stdin)

    def enable_auth(self, prefixes):
        """Creates the users, lets app read and write the prefixes, and enables auth."""
        for name in ("root", USER):
            self.run_as("root", "user", "add", *([name, "--no-password"] if self.ca else [f"{name}:password-of-{name}"]))
            self.run_as("root", "role", "add", name)
            self.run_as("root", "user", "grant-role", name, name)
        for prefix in prefixes:
            self.run_as("root", "role", "grant-permission", USER, "--prefix", "readwrite", prefix)
        self.run_as("root", "auth", "enable")

    def run_judges(self, command_of, together, alone, chosen):
        """Runs judges as app: some at the same time, then the others one by one. If `chosen` is not empty, only the judges in
        it run. Returns their verdicts."""
        identity = ["--certificates", self.ca.directory] if self.ca else ["--token-seconds", str(self.token_seconds)]

        def run(name):
            return holds(self, f"{self.identity}: {name}", command_of(name, ["--user", USER, *identity]))

        together, alone = ([name for name in names if not chosen or name in chosen] for names in (together, alone))
        with concurrent.futures.ThreadPoolExecutor(max(1, len(together))) as pool:
            verdicts = list(pool.map(run, together))
        for name in alone:
            verdicts.append(run(name))
            carry_out(self, "start")
        return verdicts


def add_identity_option(parser):
    parser.add_argument("--identity", nargs="+", choices=IDENTITIES, default=[], help="only the clusters with these identities")


def judge_with_auth(options, prefixes, run):
    """Starts one cluster for each identity, and calls `run` with each of them. `run` returns a list of verdicts.
    Returns the exit status."""
    server = shutil.which(options.server)
    if server is None:
        print(f"SKIPPED: {options.server} is not installed")
        return NOT_INSTALLED

    def verdicts_of(identity):
        cluster = IdentityCluster(os.path.abspath(server), os.path.abspath(f"{options.directory}/{identity}"),
                                  options.port + PORTS_PER_CLUSTER * IDENTITIES.index(identity), identity)
        try:
            cluster.start()
            cluster.enable_auth(prefixes)
            verdicts = run(cluster)
        except (Failed, RuntimeError) as reason:
            print(f"{identity}: FAILED: {reason}", flush=True)
            verdicts = [False]
        finally:
            cluster.stop()
        if not all(verdicts):
            cluster.show_logs()
        return verdicts

    # Nine instrumented members would starve each other until leases expire.
    with concurrent.futures.ThreadPoolExecutor(len(IDENTITIES) if SLOWDOWN == 1 else 1) as pool:
        verdicts = [verdict for some in pool.map(verdicts_of, options.identity or IDENTITIES) for verdict in some]
    print(f"{len(verdicts)} judges with auth, {verdicts.count(False)} do not hold")
    if not verdicts or not all(verdicts):
        return 1
    shutil.rmtree(options.directory)
    return 0
