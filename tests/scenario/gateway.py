#!/usr/bin/env python3
"""Runs the sessions of tests/clients/gateway with curl, each against a new member, and compares the answers as JSON.

kvstore is asked each session over HTTP/1.1 and over HTTP/2.

A session is a file of requests, each with the answer that etcd 3.4.23 gives:

  > METHOD PATH BODY        BODY may be missing
  < STATUS JSON             of the content type application/json, unless a type stands before it
  < STATUS TYPE ~ TEXT      a body that contains TEXT
  < JSON                    a further line of a stream
  <: NAME: VALUE            a header

In JSON, "*" stands for anything that is there, and a number as a header for one with that revision. A request that
begins with >> is one that later versions answer so; etcd is not asked it. After a login, the session's
other requests carry its token.

Exit status: 0 equal, 1 not, 77 curl, etcdctl or the server is not installed.
"""
import argparse
import glob
import json
import os
import shutil
import subprocess
import sys
import tempfile

from harness.members import Cluster, environment

NOT_INSTALLED = 77
SESSIONS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../clients/gateway")
REQUEST_SECONDS = 15
STREAMS = ("/watch", "/observe")  # they do not end by themselves
HEADER_FIELDS = {"cluster_id", "member_id", "revision", "raft_term"}


class Request:
    """One request, and the lines that say what its answer must be."""

    def __init__(self, line):
        self.is_later = line.startswith(">>")
        self.title = line.lstrip("> ")
        self.method, self.path, *self.body = self.title.split(" ", 2)
        self.is_login = self.path.endswith("/authenticate")
        self.expected = []

    def ask(self, place, protocol, token):
        """Returns the lines of the answer: head and body."""
        body = [option for text in self.body for option in ("--data-raw", text)]
        identity = ["--header", f"Authorization: {token}"] if token and not self.is_login else []
        wanted = sum(not line.startswith("<:") for line in self.expected)
        lines = []
        with tempfile.NamedTemporaryFile("r", encoding="utf-8") as head:
            with subprocess.Popen(["curl", protocol, "--silent", "--no-buffer", "--dump-header", head.name, "--globoff",
                                   "--max-time", str(REQUEST_SECONDS), "--request", self.method, *body, *identity,
                                   f"http://{place}{self.path}"],
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, env=environment()) as curl:
                for line in curl.stdout:
                    if line.strip():
                        lines.append(line.strip())
                    if len(lines) == wanted and self.path.endswith(STREAMS):
                        curl.terminate()
                        break
            return head.read().splitlines(), lines


def requests_of(path):
    requests = []
    with open(path, encoding="utf-8") as file:
        for line in file.read().splitlines():
            if line.startswith(">"):
                requests.append(Request(line))
            elif line.startswith("<"):
                requests[-1].expected.append(line)
    return requests


def is_as_expected(found, expected):
    if expected == "*":
        return found not in (None, "", [], {})
    if isinstance(expected, dict):
        return (isinstance(found, dict) and found.keys() == expected.keys()
                and all(is_header(found[key], value) if key == "header" and isinstance(value, int)
                        else is_as_expected(found[key], value) for key, value in expected.items()))
    if isinstance(expected, list):
        return (isinstance(found, list) and len(found) == len(expected)
                and all(map(is_as_expected, found, expected)))
    return type(found) is type(expected) and found == expected


def is_header(found, revision):
    return (isinstance(found, dict) and found.keys() == HEADER_FIELDS and found["revision"] == str(revision)
            and all(isinstance(value, str) and value.isdecimal() for value in found.values()))


def differences(request, head, body):
    """Yields a line for each thing that is not as expected."""
    if not head:
        yield "no answer"
        return
    headers = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in head[1:])}
    answers = []
    for line in request.expected:
        if line.startswith("<:"):
            name, _, value = line[2:].strip().partition(": ")
            if headers.get(name.lower()) != value:
                yield f"expected the header {name}: {value}, found {headers.get(name.lower())}"
        else:
            answers.append(line[1:].strip())
    status, _, answers[0] = answers[0].partition(" ")
    if head[0].split()[1] != status:
        yield f"expected status {status}, found {head[0].split()[1]}"
    type_, separator, text = answers[0].partition(" ~ ")
    if not separator and not answers[0].startswith(("{", "[")):
        type_, _, answers[0] = answers[0].partition(" ")
    elif not separator:
        type_ = "application/json"
    if headers.get("content-type", "").partition(";")[0] != type_:
        yield f"expected the type {type_}, found {headers.get('content-type')}"
    if separator:
        if text not in "\n".join(body):
            yield f"expected '{text}' in the body"
        return
    if len(body) > len(answers):
        yield f"expected {len(answers)} lines, found {len(body)}"
    for number, answer in enumerate(answers):
        found = body[number] if number < len(body) else "nothing"
        try:
            equal = is_as_expected(json.loads(found), json.loads(answer))
        except json.JSONDecodeError:
            equal = False
        if not equal:
            yield f"expected {answer}\n      found    {found}"


def hold(server, options, path, protocol):
    """Prints what differs in one session; returns how many requests were answered otherwise, and how many were made."""
    name = os.path.basename(path).removesuffix(".txt")
    cluster = Cluster(os.path.abspath(server), os.path.abspath(f"{options.directory}/{name}"), options.port)
    asked = failures = 0
    token = None
    try:
        cluster.start_member(0, initial_cluster=f"alpha={cluster.peer(0)}")
        cluster.wait_until_healthy(0)
        for request in requests_of(path):
            if request.is_later and os.path.basename(server) == "etcd":
                continue
            asked += 1
            head, body = request.ask(cluster.client(0), protocol, token)
            found = list(differences(request, head, body))
            if found:
                failures += 1
                print(f"{name} {protocol}: {request.title}", *found, sep="\n   ")
            elif request.is_login:
                token = json.loads(body[0]).get("token", token)
    finally:
        cluster.stop()
    return failures, asked


def main():
    names = sorted(os.path.basename(path).removesuffix(".txt") for path in glob.glob(f"{SESSIONS}/*.txt"))
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--server", required=True, help="kvstore's path, or etcd")
    parser.add_argument("--directory", default="gateway.data", help="for data and logs; removed first")
    parser.add_argument("--port", type=int, default=24300, help="the first of two on 127.0.0.1")
    parser.add_argument("--session", nargs="+", choices=names, help="only these")
    options = parser.parse_args()
    server = shutil.which(options.server)
    if None in (server, shutil.which("curl"), shutil.which("etcdctl")):
        print(f"SKIPPED: needs {options.server}, curl and etcdctl")
        return NOT_INSTALLED
    # Without TLS, etcd takes all of HTTP/2 for gRPC.
    protocols = ["--http1.1"] + ([] if os.path.basename(server) == "etcd" else ["--http2-prior-knowledge"])
    results = [hold(server, options, f"{SESSIONS}/{name}.txt", protocol)
               for name in options.session or names for protocol in protocols]
    failures, asked = (sum(column) for column in zip(*results))
    print(f"{asked} requests, {failures} answered otherwise")
    if failures:
        return 1
    shutil.rmtree(options.directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())
