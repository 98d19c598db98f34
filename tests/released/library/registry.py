"""HTTP requests to the servers, above all to the schema registry."""

import base64
import http.client
import json
import ssl
from collections.abc import Iterator
from typing import Any
from urllib.parse import urlsplit

from .cluster import Nodes
from .compare import has_all
from .failures import Failed, NotYet, patiently
from .workplace import REGISTRY_BELOW


def call(cluster: Nodes, method: str, url: str, body: Any = None, bearer: str | None = None) -> tuple[int, Any]:
    """The status and the JSON of a response, by default for the administrator. 429 and 503 are retried."""
    parts, headers = urlsplit(url), {"Content-Type": "application/json"}
    if cluster.secure():
        login = base64.b64encode(f"client:{cluster.described()['password.client']}".encode()).decode()
        headers["Authorization"] = f"Bearer {bearer}" if bearer else f"Basic {login}"

    def attempt() -> tuple[int, Any]:
        connection = http.client.HTTPConnection(parts.netloc, timeout=60)
        if parts.scheme == "https":
            context = ssl.create_default_context(cafile=cluster.file("tls/authority.pem"))
            connection = http.client.HTTPSConnection(parts.netloc, timeout=60, context=context)
        try:
            connection.request(method, url.split(parts.netloc, 1)[1], body and json.dumps(body), headers)
            response = connection.getresponse()
            text = response.read().decode()
        except (OSError, http.client.HTTPException) as problem:
            raise NotYet(f"{method} {url}: {problem}") from problem
        finally:
            connection.close()
        if response.status in (429, 503):
            raise NotYet(f"{method} {url}: {response.status} {text}")
        try:
            return response.status, json.loads(text)
        except ValueError:
            return response.status, text

    return patiently(attempt)


def registry(cluster: Nodes, request: str, body: Any = None, node: int = 1, bearer: str | None = None) -> Any:
    method, path = request.split()
    origin = f"{'https' if cluster.secure() else 'http'}://127.0.0.1:{cluster.ports()[node] - REGISTRY_BELOW}"
    return call(cluster, method, origin + path, body, bearer)


def granted(cluster: Nodes, request: str, body: Any = None) -> Any:
    """The registry's response, which must be a success."""
    status, response = registry(cluster, request, body)
    if status != 200:
        raise Failed(f"{request}: {status} {response}")
    return response


def registry_responses(cluster: Nodes, expected: dict[str, Any], node: int) -> Iterator[str]:
    """A response may have more members."""
    for path, wanted in expected["registry"].items():
        if not has_all(found := registry(cluster, f"GET {path}", node=node)[1], wanted):
            yield f"GET {path} on node {node}: {found} instead of {wanted}"
