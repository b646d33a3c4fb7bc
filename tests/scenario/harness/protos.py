"""The gRPC methods that kvstore's proto files declare."""
import re

from harness.pages import ROOT


def declared_methods() -> list[str]:
    """Returns names such as etcdserverpb.KV/Put."""
    declared = []
    for proto in sorted((ROOT / "examples/kvstore/proto").glob("*.proto")):
        text = proto.read_text(encoding="utf-8")
        package = re.search(r"^package ([\w.]+);", text, re.MULTILINE)[1]
        for service, body in re.findall(r"^service (\w+) \{(.*?)^\}", text, re.MULTILINE | re.DOTALL):
            declared += [f"{package}.{service}/{method}" for method in re.findall(r"^\s*rpc (\w+)", body, re.MULTILINE)]
    return declared
