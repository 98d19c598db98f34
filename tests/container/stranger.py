"""What a caller without credentials, and another account of the machine, can learn from the servers of a suite.

The suite has network and process namespaces of its own, so every listening socket belongs to one of its servers.
"""
import base64
import contextlib
import http.client
import json
import re
import ssl
import subprocess
from concurrent.futures import ThreadPoolExecutor

from host import GATEWAY, HANG_SECONDS, ROOT, read, run
from wire import MESSAGES, Closed, Codec, Connection

NOBODY = 65534
PROBES = ("/livez", "/startupz", "/readyz", "/health")
ANY_CERTIFICATE = ssl.create_default_context()
ANY_CERTIFICATE.check_hostname = False
ANY_CERTIFICATE.verify_mode = ssl.CERT_NONE


def listeners():
    """HOST:PORT of each listening socket. One on all interfaces is reached by an address other than loopback."""
    found = [line.split()[3].rsplit(":", 1) for line in run("ss", "-Hltn").stdout.splitlines()]
    return sorted({f"{GATEWAY if host in ('*', '0.0.0.0', '[::]') else host}:{port}" for host, port in found})


def http_ask(address, tls, path, method="GET", login=None, context=ANY_CERTIFICATE):
    """The status and the whole response; status 0 if the listener does not speak this protocol."""
    connection = (http.client.HTTPSConnection(address, timeout=HANG_SECONDS, context=context) if tls
                  else http.client.HTTPConnection(address, timeout=HANG_SECONDS))
    headers = {"Content-Type": "application/json"}
    if login:
        headers["Authorization"] = "Basic " + base64.b64encode(":".join(login).encode()).decode()
    try:
        connection.request(method, path, None if method in ("GET", "DELETE") else "{}", headers)
        response = connection.getresponse()
        return response.status, f"{response.headers}{response.read().decode(errors='replace')}"
    except (ConnectionError, ssl.SSLError, http.client.HTTPException):
        return 0, ""
    finally:
        connection.close()


def http_routes():
    """Method and path of all routes, from their tables. A path names nothing real, because errors repeat it."""
    api = json.loads(read(f"{ROOT}/controller/console/openapi.json"))["paths"]
    console = [(method.upper(), re.sub(r"\{\w+\}", "1", path))
               for path, methods in api.items() for method in methods if method != "parameters"]
    registry = [(method, "/" + re.sub("[$#]", "1", path)) for method, path in
                re.findall(r'\{"([A-Z]+)", "([^"]*)"', read(f"{ROOT}/common/schema/registry/routes.c"))]
    assert ("GET", "/api/v1/topics") in console and ("GET", "/subjects") in registry
    pages = ["/", "/metrics", "/metrics/partitions", *PROBES, *(f"{probe}?verbose" for probe in PROBES)]
    return [("GET", page) for page in pages] + console + registry


def kafka_ask(address, tls, message):
    """The response to the newest version of a request for everything; empty if the server closes the connection."""
    codec = Codec(message, message.versions[1])
    everything = {field.name: None for field in message.fields
                  if field.array and field.nullable and field.nullable[1] == codec.version}
    with Connection(address) as connection, contextlib.suppress(Closed, ConnectionError, ssl.SSLError):
        if tls:
            connection.socket = ANY_CERTIFICATE.wrap_socket(connection.socket)
        connection.send_raw(message.key, codec.version, codec.put_fields(message.fields, everything), codec.flexible)
        return connection.receive_raw().decode(errors="replace")
    return ""


def ask_listener(address):
    """The responses to all requests, in each protocol that the listener speaks, by a description of the request."""
    responses = {}
    requests = [message for message in MESSAGES.values() if message.kind == "request"]
    with ThreadPoolExecutor(4) as pool:
        for tls in (False, True):
            if http_ask(address, tls, "/")[0]:
                for method, path in http_routes():
                    responses[f"{address} tls={tls} {method} {path}"] = http_ask(address, tls, path, method)[1]
            elif kafka_ask(address, tls, MESSAGES["ApiVersionsRequest"]).startswith("\0\0\0\1"):
                texts = pool.map(lambda message, tls=tls: kafka_ask(address, tls, message), requests)
                responses |= {f"{address} tls={tls} {message.name}": text
                              for message, text in zip(requests, texts, strict=True)}
    assert responses, f"{address} speaks neither HTTP nor Kafka's protocol"
    return responses


def read_files(folder):
    """The paths and contents that another account can read in the folder, and the arguments of all processes."""
    def as_nobody(*command):
        return subprocess.run(command, user=NOBODY, group=NOBODY, extra_groups=[], capture_output=True, check=False,
                              timeout=HANG_SECONDS).stdout.decode(errors="replace")

    files = as_nobody("find", folder, "-type", "f", "-readable").splitlines()
    return {path: as_nobody("cat", path) for path in files} | {
        "the paths": as_nobody("find", folder), "the processes": as_nobody("sh", "-c", "cat /proc/[0-9]*/cmdline")}
