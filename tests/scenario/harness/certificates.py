"""A certificate authority (CA) for tests. It uses openssl to issue valid, expired and revoked certificates."""
import os
import subprocess

CONFIGURATION = """
[ca]
default_ca = own
[own]
dir = .
database = index.txt
new_certs_dir = .
serial = serial
crlnumber = serial
default_md = sha256
default_crl_days = 30
policy = any
copy_extensions = copy
unique_subject = no
[any]
commonName = supplied
"""
PAST = ("20200101000000Z", "20200201000000Z")
NOW = ("20200101000000Z", "20991231000000Z")
FUTURE = ("20990101000000Z", "20991231000000Z")


def jwt_flag(directory, ttl):
    """Creates an RSA key pair in the directory, and returns the flag with which members sign their tokens with it."""
    private, public = f"{directory}/jwt.key", f"{directory}/jwt.pub"
    subprocess.run(["openssl", "genrsa", "-out", private, "2048"], capture_output=True, check=True)
    subprocess.run(["openssl", "rsa", "-in", private, "-pubout", "-out", public], capture_output=True, check=True)
    return f"--auth-token=jwt,sign-method=RS256,priv-key={private},pub-key={public},ttl={ttl}"


class CertificateAuthority:
    """The CA keeps its files in one directory. A certificate is NAME.pem there, and its key is NAME.key."""

    def __init__(self, directory):
        self.directory = os.path.abspath(directory)
        os.makedirs(directory)
        for name, content in (("index.txt", ""), ("serial", "1000\n"), ("openssl.cnf", CONFIGURATION)):
            with open(self.path(name), "w", encoding="utf-8") as file:
                file.write(content)
        self._openssl("req", "-x509", *self._new_key("ca"), "-subj", "/CN=test authority", "-days", "30", "-out", "ca.pem",
                      "-addext", "keyUsage=critical,keyCertSign,cRLSign")  # Python 3.13 refuses a CA without it

    def path(self, name):
        return f"{self.directory}/{name}"

    def issue(self, name, hosts="IP:127.0.0.1", period=NOW):
        """Returns the paths of the certificate and its key. `hosts`: as a subjectAltName."""
        self._openssl("req", *self._new_key(name), "-subj", f"/CN={name}", "-addext", f"subjectAltName={hosts}",
                      "-out", f"{name}.csr")
        self._openssl("ca", "-config", "openssl.cnf", "-batch", "-notext", "-cert", "ca.pem", "-keyfile", "ca.key",
                      "-startdate", period[0], "-enddate", period[1], "-in", f"{name}.csr", "-out", f"{name}.pem")
        return self.path(f"{name}.pem"), self.path(f"{name}.key")

    def revoke(self, *names):
        """Returns the path of the CRL."""
        own = ("ca", "-config", "openssl.cnf", "-cert", "ca.pem", "-keyfile", "ca.key")
        for name in names:
            self._openssl(*own, "-revoke", f"{name}.pem")
        self._openssl(*own, "-gencrl", "-out", "crl.pem")
        return self.path("crl.pem")

    @staticmethod
    def _new_key(name):
        return ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", f"{name}.key")

    def _openssl(self, *arguments):
        done = subprocess.run(["openssl", *arguments], cwd=self.directory, capture_output=True, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"openssl {' '.join(arguments)}: {done.stderr.decode()}")
