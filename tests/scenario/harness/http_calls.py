"""HTTP requests whose whole response is read at once."""
import ssl
import urllib.error
import urllib.request

TIMEOUT_SECONDS = 30


def text_of(url: str, body: bytes | None = None, tls: ssl.SSLContext | None = None) -> str:
    """Returns the text of a successful response. Any other outcome raises an OSError."""
    with urllib.request.urlopen(url, data=body, timeout=TIMEOUT_SECONDS, context=tls) as response:
        return response.read().decode()


def fetch(url: str, body: bytes | None = None, tls: ssl.SSLContext | None = None) -> tuple[int, str]:
    """Returns the status and the text of the response. Every success counts as 200, and no response as 0."""
    try:
        return 200, text_of(url, body, tls)
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
    except OSError as error:
        return 0, str(error)
