#!/usr/bin/env python3
"""Maintains five placed hosts with the cordon, while one of them takes calls.

usage: maintenance.py TOOL PROGRAM PORT     PROGRAM is placed_host
"""
import concurrent.futures
import signal
import threading

from incidents import heal, kill, notice, refuse, serve, status, succeed
from machines import PATIENCE, Machines, until

NAMES = ["h1", "h2", "h3", "h4", "h5"]
ZONES = dict(zip(NAMES, "aabbc"))
FLAGS = ["--replace-after=6s"]


def start(machines: Machines, name: str, *options: str) -> None:
    serve(machines, name, f"--zone={ZONES[name]}", *FLAGS, *options)


def stop(machines: Machines, name: str) -> None:
    process = machines.process(name)
    assert process is not None
    process.send_signal(signal.SIGTERM)
    process.wait(PATIENCE)


def voters(machines: Machines, name: str) -> dict[str, list[str]]:
    return {group["group"]: group["voters"] for group in status(machines, name)["groups"]}


def call_until(machines: Machines, number: int, is_over: threading.Event) -> None:
    """Each answer must be the next count."""
    count = int(machines.ask(number, "1"))
    while not is_over.is_set():
        count += 1
        answer = machines.ask(number, "1")
        assert answer == str(count), answer


def restart_one_by_one(machines: Machines) -> None:
    before = voters(machines, "h1")
    for number, name in enumerate(NAMES):
        is_over = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            calls = pool.submit(call_until, machines, (number + 1) % len(NAMES) + 1, is_over)
            try:
                assert succeed(machines, name, "cordon") == f"{name} may stop now.\n"
                assert all(group["leader"] != name for group in status(machines, name)["groups"])
                stop(machines, name)
                start(machines, name)
                succeed(machines, name, "uncordon")
            finally:
                is_over.set()
            calls.result()
    heal(machines, "h1")
    assert voters(machines, "h1") == before


def cordon_at_once(machines: Machines) -> None:
    """Each group has one voter in each zone."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        outcomes = list(pool.map(machines.ctl, ["h1", "h3"], ["cordon"] * 2, "ab"))
    assert sorted(each.returncode for each in outcomes) == [0, 1], outcomes
    assert any("would have no quorum" in each.stderr for each in outcomes), outcomes
    refuse(machines, "h5", "may-stop", "no working quorum")
    winner = "h1" if outcomes[0].returncode == 0 else "h3"
    succeed(machines, winner, "cordon")
    assert f"Another cordon still has {winner}" in succeed(machines, winner, "uncordon")
    refuse(machines, "h5", "cordon", "(cordoned)")
    refuse(machines, "h5", "cordon d", "no zone either")
    succeed(machines, "h5", "uncordon", "a", "b")
    heal(machines, "h5")


def lose_a_host_meanwhile(machines: Machines) -> None:
    before = voters(machines, "h5")
    succeed(machines, "h5", "cordon", "h1")
    stop(machines, "h1")
    kill(machines, "h2")
    until(lambda: all("h2" not in each for each in voters(machines, "h5").values()), "h2 is replaced")
    after = voters(machines, "h5")
    assert all("h1" in after[group] for group in before if "h1" in before[group] and group != "hosts"), (before, after)
    start(machines, "h1")
    succeed(machines, "h1", "wait")
    assert notice(machines, "h1", "cordoned")["command"] == "uncordon h1"
    succeed(machines, "h1", "uncordon")
    heal(machines, "h5")


def main() -> None:
    with Machines("6") as machines:
        for name in NAMES:
            start(machines, name, "--initial-cluster=" + ",".join(f"{each}={machines.url(each)}" for each in NAMES))
        heal(machines, "h1")
        for step in restart_one_by_one, cordon_at_once, lose_a_host_meanwhile:
            print(step.__name__, flush=True)
            step(machines)


if __name__ == "__main__":
    main()
