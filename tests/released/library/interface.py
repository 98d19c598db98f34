"""What a build offers to programs and scripts, as subjects with facts: `command topic ls | --internal`."""

import contextlib
import functools
import importlib
import itertools
import json
import operator
import re
import shutil
import subprocess
import sys
import types
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from .cluster import Nodes
from .failures import Failed
from .registry import call
from .workplace import clean_environment, keep_profiles_in

PORT = 3182
REQUIRED = ("--set", "node.id=1", "--set", "controller.quorum.voters=1@127.0.0.1:1")
HTTP_PATHS = ("/metrics", "/metrics/partitions", "/livez", "/startupz", "/readyz", "/health", "/api/v1/openapi.json")
# Their names cannot all be provoked, so the check only looks for them among the programs' strings.
NAMED = ("log events", "problems", "other names in output")
COLUMNS = 120

Facts = dict[str, set[str]]
Found = Iterator[tuple[str, Iterable[str]]]


def read_facts(path: Path) -> Facts:
    facts: Facts = {}
    for line in path.read_text().splitlines():
        if not line.startswith("#"):
            subject, *its = line.split(" | ")
            facts.setdefault(subject, set()).update(its)
    return facts


def write_facts(path: Path, comment: str, facts: Facts) -> None:
    lines = [f"# {comment}"]
    for subject in sorted(facts):
        lines.append(subject)
        for fact in sorted(facts[subject]):
            if lines[-1] != subject and len(f"{lines[-1]} | {fact}") > COLUMNS:
                lines.append(subject)
            lines[-1] += f" | {fact}"
    path.write_text("\n".join(lines) + "\n")


def server(cluster: Nodes, role: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    words = [Path(cluster.binary).with_name(f"millrace-{role}"), *arguments]
    return subprocess.run(words, capture_output=True, text=True, check=False, env=clean_environment(), timeout=60)


def commands(cluster: Nodes) -> Found:
    def options(listed: list[dict[str, Any]]) -> Iterator[str]:
        for option in listed:
            value = " VALUE" if option["value"] else ""
            yield f"--{option['name']}{value}"
            if option["letter"]:
                yield f"-{option['letter']} is --{option['name']}"

    described = json.loads(cluster.run("--help-json", connect=False))
    yield "every command", options(described["global_options"])
    for command in described["commands"]:
        yield f"command {command['name']}", options(command["options"])
    for role in ("node", "controller"):
        done = server(cluster, role, "--help")
        yield f"millrace-{role}", re.findall(r"--[a-z-]+", (done.stdout + done.stderr).split("\n")[0])
    for words in ("topic describe orders", "topic describe missing", "topic ls --unknown"):
        yield f"exit code of {words}", [str(cluster.run(*words.split(), check=False).returncode)]


def settings(cluster: Nodes, wanted: Facts) -> Found:
    """Servers show their defaults without a file. A topic's and a group's come from the running node."""

    def accepts(scope: str, pair: str) -> bool:
        if scope in ("node", "controller"):
            return server(cluster, scope, "--check-config", *REQUIRED, "--set", pair).returncode == 0
        return cluster.run("config", "set", scope, "orders", pair, "--dry-run", check=False).returncode == 0

    defaults, dynamic = {}, set()
    for role in ("node", "controller"):
        shown = server(cluster, role, "--check-config", *REQUIRED).stdout
        defaults[role] = dict(re.findall(r"^([\w.]+)=(.*?) +# ", shown, re.M))
    for scope, name in (("node", "1"), ("topic", "orders"), ("group", "orders")):
        configs = cluster.json("config", "get", scope, name, "--all")["configs"]
        defaults.setdefault(scope, {each["key"]: each["value"] for each in configs})
        dynamic |= {each["key"] for each in configs if scope == "node" and not each["read_only"]}
    for scope, its in defaults.items():
        for key, default in its.items():
            subject = f"{scope} setting {key}"
            tried = (fact.removeprefix("accepts ") for fact in wanted.get(subject, ()) if fact.startswith("accepts "))
            yield subject, [f"accepts {value}" for value in tried if accepts(scope, f"{key}={value}")]
            yield subject, [f"default {default or '(empty)'}"] + ["dynamic"] * (scope == "node" and key in dynamic)


def monitoring(cluster: Nodes, source: Path, wanted: Facts) -> Found:
    """Many metrics appear only in a rare state. `./check references` compares their page with running servers."""
    folder = Path(cluster.binary).parent
    programs = b"".join((folder / f"millrace{each}").read_bytes() for each in ("", "-node", "-controller"))
    strings = {each.decode() for each in re.findall(rb"(?<!\w)(\w+)\0", programs)}

    def is_named(name: str) -> bool:
        return name in strings or name.encode() + b"\0" in programs  # a linker may merge it into a longer string

    for subject in NAMED:
        yield subject, filter(is_named, wanted.get(subject, ()))
    page = (source / "docs/metrics.md").read_text()
    for name, kind, labels in re.findall(r"^\| `(\w+)` \| (\w+) \|([^|]*)\|", page, re.M):
        if is_named(name):
            yield f"metric {name}", [kind, *(f"label {label}" for label in re.findall(r"\w+", labels))]
    yield "alerts", re.findall(r"alert: (\w+)", cluster.run("generate", "alerts").decode())


def schema_paths(schema: Any, document: Any, prefix: str = "", depth: int = 0) -> Iterator[str]:
    """The fields that a JSON Schema describes, as `outer.inner`. The depth is limited because some are recursive."""
    while "$ref" in schema:
        schema = functools.reduce(operator.getitem, schema["$ref"].split("/")[1:], document)
    if depth < 8:
        for name, member in schema.get("properties", {}).items():
            yield prefix + name
            yield from schema_paths(member, document, f"{prefix}{name}.", depth + 1)
        items = [schema["items"]] if isinstance(schema.get("items"), dict) else []
        for part in (*items, *schema.get("allOf", ()), *schema.get("oneOf", ()), *schema.get("anyOf", ())):
            yield from schema_paths(part, document, prefix, depth + 1)


def routes(cluster: Nodes) -> Found:
    node, controller = (f"http://127.0.0.1:{cluster.ports()[1] + above}" for above in (552, 553))
    for role, origin in (("node", node), ("controller", controller)):
        yield f"HTTP paths of a {role}", [path for path in HTTP_PATHS if call(cluster, "GET", origin + path)[0] == 200]
    status, document = call(cluster, "GET", f"{controller}/api/v1/openapi.json")
    for route, item in document["paths"].items() if status == 200 else ():
        for method, operation in item.items():
            if method == "parameters":
                continue
            subject = f"API {method.upper()} {route}"
            yield subject, ()
            for each in (*item.get("parameters", ()), *operation.get("parameters", ())):
                given = document["components"]["parameters"][each["$ref"].split("/")[-1]] if "$ref" in each else each
                yield subject, [f"parameter {given['name']}"] * (given["in"] == "query")
            bodies = [("returns", body) for code, body in operation["responses"].items() if code.startswith("2")]
            for verb, body in (("takes", operation.get("requestBody", {})), *bodies):
                schema = body.get("content", {}).get("application/json", {}).get("schema", {})
                yield subject, [f"{verb} {path}" for path in schema_paths(schema, document)]


def value_paths(value: Any, prefix: str = "") -> Iterator[str]:
    if isinstance(value, dict):
        for name, member in value.items():
            yield prefix + name
            yield from value_paths(member, f"{prefix}{name}.")
    elif isinstance(value, list):
        for member in value:
            yield from value_paths(member, prefix)


def json_fields(cluster: Nodes, wanted: Facts) -> Found:
    segment = cluster.file(f"data/node-1/orders-0/{0:020}.log")
    cluster.run("config", "set", "cluster", "log.deletion.paused=true")  # so that status has a problem to show
    for subject in (subject for subject in wanted if subject.startswith("JSON of ")):
        words = [segment if word == "SEGMENT" else word for word in subject.split()[2:]]
        lines = cluster.run(*words, check=False).stdout.splitlines()
        yield subject, value_paths([json.loads(line) for line in lines])
    cluster.run("config", "set", "cluster", "log.deletion.paused=false")


def chart(source: Path) -> Found:
    document = json.loads((source / "deploy/helm/millrace/values.schema.json").read_text())
    yield "chart values", schema_paths(document, document)


def python_package(cluster: Nodes, source: Path) -> Found:
    """Runs the examples of the package's README with these programs. A stub replaces pytest."""
    folder = Path(cluster.directory).with_name("python") / "millrace"
    shutil.copytree(source / "deploy/python/millrace", folder)
    (folder / "bin").symlink_to(Path(cluster.binary).parent)
    sys.path.insert(0, str(folder.parent))
    sys.modules["pytest"] = pytest = types.ModuleType("pytest")
    vars(pytest)["fixture"] = lambda function=None, **_: function or (lambda later: later)
    subject = "Python package"
    yield subject, re.findall(r"\[(pytest11)\]", (source / "deploy/python/wheel.py").read_text())
    try:
        with importlib.import_module("millrace").Cluster(nodes=3, settings={"num.partitions": 6}) as made:
            made.create_topic("orders", partitions=3)
            made.kill(node=2)
        yield subject, ["Cluster(nodes, settings)", "create_topic(name, partitions)", "kill(node)"]
        mark = types.SimpleNamespace(args=(), kwargs={"nodes": 2, "secure": True, "tiered": True})
        test = types.SimpleNamespace(node=types.SimpleNamespace(get_closest_marker={"millrace": mark}.get))
        with contextlib.contextmanager(importlib.import_module("millrace.pytest_plugin").millrace_cluster)(
            test
        ) as made:
            yield subject, [f"the mark's nodes=2 gives {len(made.bootstrap.split(','))} addresses in bootstrap"]
            yield subject, [f"client has {key}" for key in made.client]
    except Exception as problem:  # of any kind, because it is the package that is under test
        raise Failed(f"the Python package: {type(problem).__name__}: {problem}") from problem


def offered(binary: str, source: Path, work: Path, wanted: Facts) -> Facts:
    """`source` is the build's tree. `wanted` names the values, names and commands to try, which cannot be listed."""
    keep_profiles_in(work)
    cluster = Nodes(binary, str(work / "cluster"))
    Path(cluster.directory).mkdir()
    cluster.up("--port", str(PORT), "--controllers", "1", "--nodes", "1", "--store", str(work / "store"))
    cluster.create("orders", [1])
    cluster.create("tiered", [1], remote_storage_enable="true")
    cluster.run("produce", "orders", "--key", "key", "-H", "name=value", input=b"value\n")
    facts: Facts = {}
    for subject, its in itertools.chain(
        commands(cluster),
        settings(cluster, wanted),
        monitoring(cluster, source, wanted),
        routes(cluster),
        json_fields(cluster, wanted),
        chart(source),
        python_package(cluster, source),
    ):
        facts.setdefault(subject, set()).update(its)
    return facts
