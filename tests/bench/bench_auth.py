"""The users, roles and token keys of a benchmark cluster that has auth enabled."""
import base64
import json
import ssl
import subprocess
import urllib.request

TOKEN_KINDS = ("simple", "jwt")
# This user may read and write the keys of the load programs, and nothing else.
USER = "bench"
PASSWORD = "password-of-the-benchmark"
ROLE = "keys"
KEY_RANGE = (b"key-", b"key.")
ROOT_PASSWORD = "password-of-root"


def server_flags(token_kind, directory):
    """Returns the members' flags for this kind of token. For JWT, it creates an RSA key pair in the directory."""
    if token_kind != "jwt":
        return []
    private, public = directory / "jwt.key", directory / "jwt.pub"
    subprocess.run(["openssl", "genrsa", "-out", private, "2048"], capture_output=True, check=True)
    subprocess.run(["openssl", "rsa", "-in", private, "-pubout", "-out", public], capture_output=True, check=True)
    return [f"--auth-token=jwt,sign-method=RS256,priv-key={private},pub-key={public},ttl=24h"]


class Gateway:
    """The JSON gateway of one member."""

    def __init__(self, url):
        self._url = url
        self._headers = {}
        # The members of a benchmark sign their own certificates.
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self._tls.check_hostname, self._tls.verify_mode = False, ssl.CERT_NONE

    def call(self, path, **fields):
        request = urllib.request.Request(f"{self._url}/v3/{path}", json.dumps(fields).encode(), self._headers)
        with urllib.request.urlopen(request, timeout=30, context=self._tls) as answer:
            return json.load(answer)

    def log_in_as_root(self):
        self._headers = {"Authorization": self.call("auth/authenticate", name="root", password=ROOT_PASSWORD)["token"]}
        return self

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
