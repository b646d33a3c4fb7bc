#!/usr/bin/env python3
"""Runs examples/rocksdb as three processes, and kills each of them and then all.

usage: word_count.py PROGRAM PORT
"""
import sys
import tempfile

from harness.members import PipedCluster


def main(cluster: PipedCluster) -> None:
    def expect(member: int, word: str, count: int) -> None:
        answer = cluster.ask(member, word)
        assert answer == str(count), f"{cluster.names[member]} answers {word} with '{answer}' instead of {count}"

    count = 0
    for victims in ([0], [1], [2], [0, 1, 2], []):
        for member in {0, 1, 2} - set(cluster.running()):
            cluster.start_member(member, listen_client_urls=None, advertise_client_urls=None)
        for member in cluster.running():
            expect(member, "?raft", count)
        for member in victims:
            cluster.kill(member)
        for member in cluster.running() * 7:
            count += 1
            expect(member, "raft", count)
    for process in cluster.processes:
        process.stdin.close()
        assert process.wait() == 0


if __name__ == "__main__":
    flags = ["--heartbeat-interval=20", "--election-timeout=300", "--snapshot-count=10"]
    with tempfile.TemporaryDirectory() as scratch, PipedCluster(sys.argv[1], scratch, int(sys.argv[2]), flags) as members:
        main(members)
