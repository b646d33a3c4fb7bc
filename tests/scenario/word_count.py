#!/usr/bin/env python3
"""Runs examples/rocksdb as three processes, and kills each of them and then all.

usage: word_count.py PROGRAM PORT
"""
import subprocess
import sys
import tempfile


def main(program: str, port: int, directory: str) -> None:
    urls = {f"m{n}": f"http://127.0.0.1:{port + n}" for n in range(3)}
    cluster = ",".join(f"{name}={url}" for name, url in urls.items())
    members = {}

    def start(name: str) -> None:
        members[name] = subprocess.Popen(
            [program, f"--name={name}", f"--data-dir={directory}/{name}", f"--initial-cluster={cluster}",
             f"--listen-peer-urls={urls[name]}", f"--initial-advertise-peer-urls={urls[name]}",
             "--heartbeat-interval=20", "--election-timeout=300", "--snapshot-count=10"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def kill(*names: str) -> None:
        for name in names:
            members[name].kill()
            members.pop(name).wait()

    def expect(name: str, word: str, count: int) -> None:
        print(word, file=members[name].stdin, flush=True)
        answer = members[name].stdout.readline().strip()
        assert answer == str(count), f"{name} answers {word} with '{answer}' instead of {count}"

    count = 0
    try:
        for victims in (["m0"], ["m1"], ["m2"], list(urls), []):
            for name in urls.keys() - members.keys():
                start(name)
            for name in urls:
                expect(name, "?raft", count)
            kill(*victims)
            for name in list(members) * 7:
                count += 1
                expect(name, "raft", count)
        for member in members.values():
            member.stdin.close()
            assert member.wait() == 0
    finally:
        kill(*members)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        main(sys.argv[1], int(sys.argv[2]), scratch)
