#!/usr/bin/env python3
"""Compares docs/kvstore/monitoring.md, the alert rules and the dashboard with what real members report.

Exit status: 0 all cases pass, 1 one fails, 77 etcdctl is not installed.
"""
import re
import sys

from harness import pages
from harness.cases import Failed, run
from harness.certificates import CertificateAuthority
from harness.http_calls import text_of
from harness.members import wait_until
from harness.steps import http_status

PAGE = "docs/kvstore/monitoring.md"
FILES_WITH_METRICS = [PAGE, "docs/kvstore/troubleshooting.md", "examples/kvstore/deploy/alerts.yml", "examples/kvstore/deploy/grafana.json"]
# The log events of a conversion of etcd's directory only look like metrics. That of a storm exists only while one lasts, which
# tests/unit/kvstore_rpc/scans_test.cpp checks.
METRIC = re.compile(r"\b(?!etcd_directory_|etcd_files_kept|kvstore_read_storm_keys_per_second)(?:etcd|grpc_server|kvstore|os|process)_[a-z0-9_]+")


def file_text(path):
    return (pages.ROOT / path).read_text(encoding="utf-8")


def metrics_of(cluster, member):
    """The names of all series, and of the histograms that they belong to."""
    series = set(re.findall(r"^\w+", text_of(f"{cluster.client_url(member)}/metrics"), re.MULTILINE))
    return series | {name.removesuffix("_bucket") for name in series}


def every_named_metric_exists(cluster):
    """The member has peers and a TLS port, because some metrics exist only then."""
    certificate, key = CertificateAuthority(f"{cluster.directory}/ca").issue("server")
    cluster.start_member(0, cert_file=certificate, key_file=key,
                         listen_client_urls=f"{cluster.client_url(0)},https://127.0.0.1:{cluster.port + 6}")
    cluster.start_member(1)
    cluster.start_member(2)
    cluster.wait_until_healthy()
    exported = metrics_of(cluster, 0)
    for path in FILES_WITH_METRICS:
        named = set(METRIC.findall(file_text(path)))
        if not named:
            raise Failed(f"{path} names no metric")
        if unknown := named - exported:
            raise Failed(f"{path} names metrics that the member does not export: {', '.join(sorted(unknown))}")


def probes_differ_without_a_quorum(cluster):
    """Every probe that the page names succeeds with a quorum. Without one, only the local probes succeed."""
    cluster.start()
    for path in sorted(set(re.findall(r"`(/(?:health|livez|readyz)[^`]*)`", file_text(PAGE)))):
        if (found := http_status(cluster.client(0) + path)) != 200:
            raise Failed(f"{path} returns {found} in a healthy cluster")
    cluster.kill(1)
    cluster.kill(2)
    wait_until("/health fails", lambda: http_status(f"{cluster.client(0)}/health") == 503)
    for path, wanted in (("/livez", 200), ("/health?serializable=true", 200), ("/readyz", 503)):
        if (found := http_status(cluster.client(0) + path)) != wanted:
            raise Failed(f"{path} returns {found} without a quorum, not {wanted}")


if __name__ == "__main__":
    sys.exit(run([every_named_metric_exists, probes_differ_without_a_quorum], __doc__, "monitoring.data"))
