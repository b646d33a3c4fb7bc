#!/usr/bin/env python3
"""Stages incidents. For each, an alert rule must fire, and the advice of the status must lead back to health when it is followed literally.

usage: incidents.py TOOL PROGRAM PORT members|hosts [CASE]     PROGRAM is the README's example, or placed_host
"""
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import time
from typing import Any

from machines import PATIENCE, ROOT, Machines, fetch, until  # It makes harness importable.
from harness.bad_days import PRIVATE_MOUNTS, enter_mount_namespace, fill_disk
from harness.certificates import NOW, CertificateAuthority

Problem = dict[str, Any]


def serve(machines: Machines, name: str, *options: str) -> None:
    machines.serve(name, "--heartbeat-interval=50", "--election-timeout=500", f"--listen-status-urls={machines.page(name)}", *options)


def found(machines: Machines, names: list[str], *options: str) -> None:
    for name in names:
        serve(machines, name, "--initial-cluster=" + ",".join(f"{each}={machines.url(each)}" for each in names), *options)
    for name in names:
        heal(machines, name)


def kill(machines: Machines, *names: str) -> None:
    for name in names:
        machines.kill(int(name[-1]))


def status(machines: Machines, name: str) -> dict[str, Any]:
    return json.loads(machines.ctl(name, "--json").stdout)


def succeed(machines: Machines, name: str, *words: str) -> str:
    done = machines.ctl(name, *words)
    assert done.returncode == 0, done
    return done.stdout


def refuse(machines: Machines, name: str, line: str, reason: str) -> None:
    done = machines.ctl(name, *line.split())
    assert done.returncode in (1, 3) and reason in done.stdout + done.stderr, done


def heal(machines: Machines, name: str) -> None:
    succeed(machines, name, "wait")
    until(lambda: machines.ctl(name).returncode == 0, f"{name} lists no problem")


def check_alert(machines: Machines, metrics: str, problem: Problem) -> None:
    """Lets promtool evaluate the rules as if the scraped values had lasted for 20 minutes."""
    if shutil.which("promtool") is None:
        return print("SKIPPED: the alert rules, because promtool is not installed")
    series = [{"series": name, "values": f"{value}x20"} for name, value in re.findall(r"^(raftkit_problems\S+) (\d+)$", metrics, re.MULTILINE)]
    firing = {"expr": f'count(ALERTS{{alertstate="firing", code="{problem["code"]}"}})', "eval_time": "20m", "exp_samples": [{"value": 1}]}
    test = machines.home / "alert.json"
    test.write_text(json.dumps({"rule_files": [str(ROOT / "docs/alerts.yml")],
                                "tests": [{"interval": "1m", "input_series": series, "promql_expr_test": [firing]}]}))
    subprocess.run(["promtool", "test", "rules", test], check=True, stdout=subprocess.DEVNULL)


def notice(machines: Machines, name: str, code: str) -> Problem:
    """Waits until the status and the metrics of that member have the problem, and returns it."""
    seen: dict[str, Any] = {}

    def is_shown() -> bool:
        seen["metrics"] = fetch(machines.page(name) + "/metrics")[1]
        seen["problems"] = [each for each in status(machines, name).get("details", []) if each["code"] == code]
        return bool(seen["problems"] and re.search(rf'code="{code}".* [1-9]', seen["metrics"]))

    until(is_shown, f"{name} shows {code}")
    problem = seen["problems"][0]
    print(" ", problem["text"], problem["remedy"], flush=True)
    check_alert(machines, seen["metrics"], problem)
    return problem


def follow(machines: Machines, problem: Problem) -> None:
    assert f"`raftkit-ctl {problem['command']}`" in problem["remedy"], problem
    succeed(machines, problem["run_on"], *shlex.split(problem["command"]), "--yes")


def follow_runbook(machines: Machines, name: str, problem: Problem) -> None:
    """The remedy has no command, but names a section of the manual that has one."""
    assert not problem["command"] and "raftkit-ctl re" not in problem["remedy"], problem
    title = re.search(r'the runbook "(.*?)"', problem["remedy"])[1]
    section = re.search(rf"^### {title}$(.*?)(^##|\Z)", (ROOT / "docs/operating/runbooks.md").read_text(), re.MULTILINE | re.DOTALL)[1]
    words = re.search(r"# raftkit-ctl (recover.*)", section)[1].split()
    until(lambda: machines.ctl(name, *words).returncode == 0, f"{name} accepts the runbook's command")


def a_mistyped_removal_is_refused(machines: Machines) -> None:
    found(machines, ["m1", "m2", "m3"])
    succeed(machines, "m1", "may-stop", "m3")
    refuse(machines, "m1", "may-stop m2 m3", "no working quorum")
    kill(machines, "m2")
    problem = notice(machines, "m1", "host_unreachable")
    refuse(machines, "m1", "remove m3 --yes", "no working quorum")
    refuse(machines, "m1", f"add-witness {machines.url('m4')}", "no working quorum")
    refuse(machines, "m3", "may-stop", "no working quorum")
    follow(machines, problem)
    heal(machines, "m3")


def a_confirmation_counts_for_its_facts(machines: Machines) -> None:
    found(machines, ["m1", "m2", "m3"])
    keyboard, terminal = os.openpty()
    with subprocess.Popen([machines.tool, "-d", machines.home / "m1", "remove", "m3"], stdin=terminal, stderr=subprocess.PIPE, text=True) as asking:
        assert "Voters afterwards: 2" in asking.stderr.readline()
        succeed(machines, "m1", "remove", "m2", "--yes")
        heal(machines, "m1")
        os.write(keyboard, b"yes\nno\n")
        assert re.search("The facts have changed.*Voters afterwards: 1", asking.stderr.read()) and asking.wait() == 1
    assert len(status(machines, "m1")["members"]) == 2


def a_member_without_a_quorum_keeps_the_backup(machines: Machines) -> None:
    found(machines, ["m1", "m2", "m3"])
    backup = machines.home / "backup"
    succeed(machines, "m1", "backup", str(backup))
    said = subprocess.check_output([pathlib.Path(machines.tool).with_name("raftkit-inspect"), backup], text=True)
    assert re.search(rf"taken at {time.gmtime().tm_year}-\S+Z from the cluster {status(machines, 'm1')['cluster_id']}", said), said
    saved = backup.stat().st_ino
    kill(machines, "m2", "m3")
    notice(machines, "m1", "no_quorum")
    refuse(machines, "m1", f"backup {backup} --yes", "--stale")
    assert backup.stat().st_ino == saved
    assert json.loads(succeed(machines, "m1", "backup", f"{backup}.old", "--stale", "--json"))["stale"]
    follow_runbook(machines, "m1", notice(machines, "m1", "no_quorum"))
    machines.process("m1").wait(PATIENCE)
    serve(machines, "m1")
    heal(machines, "m1")


def expired_certificates_are_no_lost_quorum(machines: Machines) -> None:
    authority, machines.scheme = CertificateAuthority(machines.home / "ca"), "https"
    certificate, key = authority.issue("peer", period=(NOW[0], time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + 3600))))
    tls = [f"--peer-cert-file={certificate}", f"--peer-key-file={key}", f"--peer-trusted-ca-file={authority.path('ca.pem')}"]
    names = ["m1", "m2", "m3"]
    for name in names:
        serve(machines, name, "--initial-cluster=" + ",".join(f"{each}={machines.url(each)}" for each in names), *tls)
    succeed(machines, "m1", "wait")
    notice(machines, "m1", "certificate_expires")
    authority.issue("peer", period=(NOW[0], time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + 5))))
    kill(machines, *names)
    for name in names:
        serve(machines, name, *tls)
    notice(machines, "m1", "certificate_expired")
    kill(machines, "m2", "m3")
    for name in "m2", "m3":
        serve(machines, name, *tls)
    until(lambda: "handshake" in " ".join(status(machines, "m1")["problems"]), "the status names the handshake")
    refuse(machines, "m1", "recover --yes", "handshake fails")
    authority.issue("peer")
    heal(machines, "m1")


def a_slip_with_the_certificates_shows_before_it_harms(machines: Machines) -> None:
    authority, machines.scheme = CertificateAuthority(machines.home / "ca"), "https"
    names = ["m1", "m2", "m3"]
    tls = {name: [f"--peer-{option}-file={path}" for option, path in
                  zip(("cert", "key", "trusted-ca"), (*authority.issue(name), authority.path("ca.pem")))] for name in names}
    for name in names:
        serve(machines, name, "--initial-cluster=" + ",".join(f"{each}={machines.url(each)}" for each in names), *tls[name])
    succeed(machines, "m1", "wait")
    for foreign in CertificateAuthority(machines.home / "new").issue("m3"), authority.issue("other", "DNS:elsewhere"):
        shutil.copy(foreign[0], authority.path("m3.pem"))
        refuse(machines, "m3", "may-stop", "could not start again")
        assert notice(machines, "m1", "certificates_kept")["host"] == "m3"
        succeed(machines, "m1", "may-stop")
        shutil.copy(foreign[1], authority.path("m3.key"))
        assert notice(machines, "m1", "certificate_refused")["host"] == "m3"
        refuse(machines, "m1", "may-stop", "next connection would fail")
        authority.issue("m3")
        until(lambda: machines.ctl("m3", "may-stop").returncode == 0, "m3 may stop")


def a_crash_loop_is_a_warning(machines: Machines) -> None:
    found(machines, ["m1"])
    for _ in range(3):
        kill(machines, "m1")
        serve(machines, "m1")
        succeed(machines, "m1", "wait")
    notice(machines, "m1", "unclean_starts")
    succeed(machines, "m1", "backup", f"{machines.home}/saved")
    assert re.search(r"^raftkit_last_backup_age_seconds \d\d?$", until_metrics(machines, "m1", "last_backup"), re.MULTILINE)


def until_metrics(machines: Machines, name: str, word: str) -> str:
    until(lambda: word in fetch(machines.page(name) + "/metrics")[1], f"the metrics of {name} have {word}")
    return fetch(machines.page(name) + "/metrics")[1]


def an_old_backup_is_a_warning_until_the_next_one(machines: Machines) -> None:
    found(machines, ["h1", "h2", "h3"], "--max-backup-age=3s")
    succeed(machines, "h2", "backup", f"{machines.home}/saved")
    until(lambda: [each["code"] for each in status(machines, "h1")["details"]] == ["backup_old"], "h1 finds the backup old")
    succeed(machines, "h1", "wait")
    assert re.search(r"^raftkit_last_backup_age_seconds [1-9]", until_metrics(machines, "h1", "last_backup"), re.MULTILINE)
    kill(machines, "h2")
    assert int(status(machines, "h1")["backup_seconds"]) >= 3
    serve(machines, "h2", "--max-backup-age=3s")
    until(lambda: "backup_old" in succeed(machines, "h2", "wait"), "h2 finds the backup old after its restart")
    until(lambda: succeed(machines, "h3", "backup", f"{machines.home}/saved", "--yes") and status(machines, "h1")["ok"], "a new backup ends the warning")


def a_dead_host_is_replaced_as_advised(machines: Machines) -> None:
    found(machines, ["h1", "h2", "h3"])
    assert machines.ask(1, "3") == "3"
    kill(machines, "h2")
    until(lambda: "No other host can" in notice(machines, "h1", "host_unreachable")["remedy"], "the planner finds no spare host")
    problem = notice(machines, "h1", "host_unreachable")
    assert not problem["command"], problem
    serve(machines, "h4", re.search(r"--initial-join=\S*\d", problem["remedy"])[0])
    until(lambda: notice(machines, "h1", "host_unreachable")["command"], "the status advises a command")
    follow(machines, notice(machines, "h1", "host_unreachable"))
    heal(machines, "h4")
    assert machines.ask(4, "1") == "4"


def one_copy_is_too_few(machines: Machines) -> None:
    found(machines, ["h1", "h2", "h3"])
    kill(machines, "h2", "h3")
    notice(machines, "h1", "no_quorum")
    until(lambda: not any(group["leader"] for group in status(machines, "h1")["groups"]), "no group has a leader")
    follow_runbook(machines, "h1", notice(machines, "h1", "no_quorum"))
    for name in "h4", "h5":
        serve(machines, name, re.search(r"--initial-join=\S*\d", notice(machines, "h1", "too_few_replicas")["remedy"])[0])
        until(lambda name=name: any(host["name"] == name for host in status(machines, "h1")["hosts"]), f"{name} has joined")
    for _ in range(2):
        for problem in [each for each in status(machines, "h1")["details"] if each["command"]][:1]:
            follow(machines, problem)
    heal(machines, "h5")


def the_hosts_of_a_lost_group_are_named(machines: Machines) -> None:
    names = ["h1", "h2", "h3", "h4"]
    found(machines, names)
    group = status(machines, "h1")["groups"][0]
    survivor = next(name for name in names if name not in group["voters"])
    kill(machines, *group["voters"])
    assert group["group"] in notice(machines, survivor, "no_replica")["groups"]
    row = status(machines, survivor)["groups"][0]
    assert (row["voters"], row["term"], row["lag"]) == (group["voters"], None, None), row
    refuse(machines, survivor, f"backup {machines.home}/saved --stale", "--stale --group")
    for name in row["voters"]:
        serve(machines, name)
    heal(machines, survivor)


def a_lost_group_is_restored_as_advised(machines: Machines) -> None:
    names = ["h1", "h2", "h3", "h4"]
    found(machines, names)
    voters = status(machines, "h1")["groups"][0]["voters"]
    survivor = next(name for name in names if name not in voters)
    assert machines.ask(1, "3") == "3"
    succeed(machines, voters[0], "backup", f"{machines.home}/saved", "--group=0")
    kill(machines, *voters)
    until(lambda: not any(group["leader"] for group in status(machines, survivor)["groups"]), "no group has a leader")
    follow_runbook(machines, survivor, notice(machines, survivor, "no_replica"))
    succeed(machines, survivor, "restore", f"{machines.home}/saved", "7", survivor, "--group=0", "--yes")
    assert machines.ask(int(survivor[-1]), "1") == "4"


def a_wiped_host_returns_under_its_name(machines: Machines) -> None:
    found(machines, ["h1", "h2", "h3"])
    kill(machines, "h2")
    shutil.rmtree(machines.home / "h2")
    serve(machines, "h2", f"--initial-join={machines.url('h1')}")
    until(lambda: len(status(machines, "h1")["hosts"]) == 4, "the new h2 has joined")
    until(lambda: notice(machines, "h1", "host_unreachable")["command"], "the status advises a command")
    follow(machines, notice(machines, "h1", "host_unreachable"))
    heal(machines, "h1")


def a_rolling_restart_waits_for_a_replica_that_lags(machines: Machines) -> None:
    found(machines, ["h1", "h2", "h3"])
    succeed(machines, "h1", "pause")
    succeed(machines, "h1", "move-leader", "h1", "--group=0")
    (machines.home / "h3.slow").touch()
    assert machines.ask(1, "1200") == "1200"
    notice(machines, "h1", "replica_lags")
    refuse(machines, "h2", "may-stop", "group 0 would have no working quorum")
    assert machines.ctl("h1", "wait", "--timeout=1s").returncode == 4
    (machines.home / "h3.slow").unlink()
    follow(machines, notice(machines, "h1", "paused"))
    heal(machines, "h1")
    succeed(machines, "h2", "may-stop")


def a_replica_that_differs_is_repaired(machines: Machines) -> None:
    found(machines, ["h1", "h2", "h3"])
    (machines.home / "h3.wrong").touch()
    machines.ask(3, "1")
    (machines.home / "h3.wrong").unlink()
    machines.ctl("h1", "compare", "--group=0")
    until(lambda: notice(machines, "h1", "replica_suspended")["command"], "the status advises a command")
    follow(machines, notice(machines, "h1", "replica_suspended"))
    heal(machines, "h1")
    assert machines.ask(3, "1") == "2"


def a_disk_fills_up(machines: Machines) -> None:
    if PRIVATE_MOUNTS not in os.environ:
        return print("SKIPPED: a small file system needs root")
    (machines.home / "h3").mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1g,mode=700", "tmpfs", machines.home / "h3"], check=True)
    try:
        found(machines, ["h1", "h2", "h3"])
        filler = fill_disk(machines, 3)
        assert notice(machines, "h1", "disk_low")["host"] == "h3"
        filler.unlink()
        heal(machines, "h1")
    finally:
        subprocess.run(["umount", "--lazy", machines.home / "h3"], check=True)


def a_damaged_backup_fails_the_check(machines: Machines) -> None:
    found(machines, ["h1", "h2", "h3"])
    inspect = [pathlib.Path(machines.tool).with_name("raftkit-inspect"), machines.home / "backup"]
    succeed(machines, "h1", "backup", str(inspect[1]))
    manifest = inspect[1] / "MANIFEST"
    manifest.write_text("\ufeff" + manifest.read_text().replace("\n", " \r\n\n").replace(" ", "\t ").strip())
    said = subprocess.check_output(inspect, text=True)
    assert re.search(rf"taken at {time.gmtime().tm_year}-\S+Z from the cluster {status(machines, 'h1')['cluster_id']}", said), said
    files = sorted(inspect[1].glob("group-*"))
    files[0].unlink()
    os.truncate(files[1], 10)
    done = subprocess.run(inspect, capture_output=True, text=True, check=False)
    assert done.returncode == 1 and done.stdout.count("damaged: ") == 2, done


def the_held_level_outlives_a_restart_of_all_hosts(machines: Machines) -> None:
    def levels() -> set[int]:
        return {group["level"] for group in status(machines, "h1")["groups"] if group["group"] != "hosts"}

    names = ["h1", "h2", "h3"]
    found(machines, names)
    assert "The cluster holds" in succeed(machines, "h2", "hold-level", "0")
    until(lambda: all((machines.home / name / "member/held-level").exists() for name in names), "all hosts have stored the level")
    kill(machines, *names)
    for name in names:
        (machines.home / f"{name}.upgraded").touch()
        serve(machines, name)
    heal(machines, "h1")
    assert machines.ask(1, "1") == "1" and levels() == {0}
    until(lambda: [host["held_level"] for host in status(machines, "h1")["hosts"]] == [0, 0, 0], "all hosts report the hold")
    succeed(machines, "h3", "release-level")
    until(lambda: levels() == {1}, "the level rises")
    assert "holds the level at 1" in succeed(machines, "h1", "hold-level")


CASES = {"members": [a_mistyped_removal_is_refused, a_confirmation_counts_for_its_facts, a_member_without_a_quorum_keeps_the_backup,
                     expired_certificates_are_no_lost_quorum, a_slip_with_the_certificates_shows_before_it_harms, a_crash_loop_is_a_warning],
         "hosts": [one_copy_is_too_few, the_hosts_of_a_lost_group_are_named, a_lost_group_is_restored_as_advised,
                   a_wiped_host_returns_under_its_name, a_dead_host_is_replaced_as_advised, an_old_backup_is_a_warning_until_the_next_one,
                   a_rolling_restart_waits_for_a_replica_that_lags, a_replica_that_differs_is_repaired, a_disk_fills_up,
                   a_damaged_backup_fails_the_check, the_held_level_outlives_a_restart_of_all_hosts]}


def main() -> None:
    enter_mount_namespace()
    for case in [each for each in CASES[sys.argv[4]] if "".join(sys.argv[5:]) in each.__name__]:
        print(case.__name__, flush=True)
        with Machines(*["4"] * (sys.argv[4] == "hosts")) as machines:
            case(machines)


if __name__ == "__main__":
    main()
