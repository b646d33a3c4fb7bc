#!/usr/bin/env python3
"""Watches the status page in headless Chromium while a host dies and another one joins.

usage: page.py TOOL PROGRAM PORT GROUPS SCREENSHOT
"""
import base64
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import urllib.request
from typing import Any

from machines import ROOT, Machines, fetch, until

MARKUP = "<img src=x><b>bold</b>"
PHONE = {"width": 390, "height": 2400, "deviceScaleFactor": 1, "mobile": True}
FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update",
         "--disable-sync", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--disable-dev-shm-usage",
         "--window-size=1100,980"] + ["--no-sandbox"] * (os.geteuid() == 0)


def drive(url: str, /, method: str = "POST", **body: object) -> Any:
    status, text = fetch(urllib.request.Request(url, json.dumps(body).encode() if body else None, method=method))
    assert status == 200, text
    return json.loads(text)["value"]


def watch(machines: Machines, session: str) -> None:
    def run(script: str) -> Any:
        return drive(session + "/execute/sync", script=script, args=[])

    def shows(selector: str, text: str) -> None:
        until(lambda: text in run(f"return document.querySelector('{selector}')?.innerText ?? ''"), f"{selector} shows {text}")

    def metric(name: str) -> str:
        return re.search(rf"^raftkit_raft_{name} (.*)", fetch(machines.page("h1") + "/metrics")[1], re.MULTILINE)[1]

    drive(session + "/url", url=machines.page("h1"))
    shows("#summary", f"All is well with 6 hosts and {sys.argv[4]} groups.")
    until(lambda: int(metric("host_awake")) <= 1, "only the list of hosts stays awake while the page is open")
    rules = re.sub(r"#.*", "", (ROOT / "docs/alerts.yml").read_text())
    for name in set(re.findall(r"raftkit_\w+", rules)) - {"raftkit_last_backup_age_seconds"}:  # It needs a backup.
        assert f"# TYPE {name} " in fetch(machines.page("h1") + "/metrics")[1], name

    machines.kill(5)
    shows(".host.down", "h5")
    shows("#problems", "h5 is unreachable")
    shows("#moves", "h5 \u2192 h2")
    shows("#problems code", "raftkit-ctl retire h5")
    shows("#source", "placed_host, cluster ")
    screenshot = pathlib.Path(sys.argv[5])
    screenshot.write_bytes(base64.b64decode(drive(session + "/screenshot", "GET")))
    drive(session + "/goog/cdp/execute", cmd="Emulation.setDeviceMetricsOverride", params=PHONE)
    drive(session + "/url", url=machines.page("h1"))
    shows("#groups", "h5")
    screenshot.with_stem("status-page-phone").write_bytes(base64.b64decode(drive(session + "/screenshot", "GET")))
    assert run("return [...document.querySelectorAll('html, .box')].every(box => box.scrollWidth <= box.clientWidth)"), "nothing lies beyond the edge"
    print("showing the status takes", run("""return fetch('status.json').then(response => response.json()).then(status => {
        const began = performance.now(); show(status); return Math.round(performance.now() - began); })"""), "ms")

    machines.serve("h7", f"--name={MARKUP}", f"--zone={MARKUP}", f"--initial-join={machines.url('h1')}")
    shows("#hosts", f"zone {MARKUP}\n{MARKUP}")
    assert run("return document.querySelectorAll('img, b b').length") == 0
    machines.kill(1)
    shows("#summary", "out of date")


def main() -> int:
    if shutil.which("chromedriver") is None:
        print("SKIPPED: chromedriver is not installed (Debian: package chromium-driver)")
        return 77
    with Machines(sys.argv[4]) as machines:
        names = [f"h{number}" for number in range(1, 7)]
        for name, zone in zip(names, ["east", "north", "west"] * 2):
            machines.serve(name, "--initial-cluster=" + ",".join(f"{each}={machines.url(each)}" for each in names), f"--zone={zone}",
                           "--replace-after=3s", f"--listen-status-urls={machines.page(name)}")
        driver = subprocess.Popen(["chromedriver", f"--port={machines.port}"], stdout=subprocess.DEVNULL)
        url = f"http://127.0.0.1:{machines.port}"
        try:
            until(lambda: fetch(url + "/status")[0] == 200, "chromedriver starts")
            opened = drive(url + "/session", capabilities={"alwaysMatch": {"goog:chromeOptions": {"args": FLAGS}}})
            watch(machines, f"{url}/session/{opened['sessionId']}")
        finally:
            fetch(url + "/shutdown")
            driver.kill()
    return 0


if __name__ == "__main__":
    sys.exit(main())
