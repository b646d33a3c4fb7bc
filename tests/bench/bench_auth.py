"""The users and roles of a benchmark cluster that has auth enabled."""
import base64
import json
import ssl
import urllib.request

TOKEN_KINDS = ("simple", "jwt")
# This user may read and write the keys of the load programs, and nothing else.
USER = "bench"
PASSWORD = "password-of-the-benchmark"
ROLE = "keys"
KEY_RANGE = (b"key-", b"key.")
ROOT_PASSWORD = "password-of-root"


class Gateway:
    """The JSON gateway of one member."""

    def __init__(self, url):
        self._url = url
        # The members of a benchmark sign their own certificates.
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self._tls.check_hostname, self._tls.verify_mode = False, ssl.CERT_NONE

    def call(self, path, **fields):
        request = urllib.request.Request(f"{self._url}/v3/{path}", json.dumps(fields).encode())
        with urllib.request.urlopen(request, timeout=30, context=self._tls) as answer:
            return json.load(answer)

    def add_user(self, name, password=PASSWORD, role=ROLE):
        self.call("auth/user/add", name=name, password=password)
        self.call("auth/user/grant", user=name, role=role)

    def enable_auth(self):
        key, range_end = (base64.b64encode(bound).decode() for bound in KEY_RANGE)
        self.call("auth/role/add", name=ROLE)
        self.call("auth/role/grant", name=ROLE, perm={"permType": "READWRITE", "key": key, "range_end": range_end})
        self.add_user(USER)
        self.add_user("root", ROOT_PASSWORD, "root")
        self.call("auth/enable")
