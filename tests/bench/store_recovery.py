#!/usr/bin/env python3
"""Measures a restore and a purge on a store that takes 20 ms a request, and exits with 1 if a goal is missed.

One node uploads a topic to a folder, each batch as an object. A small S3 server then serves those objects from memory.
A new cluster is restored from it, until it is healthy and has served an old record, and then purges the topic.
"""
import argparse
import bisect
import contextlib
import http.server
import itertools
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
import urllib.parse

import mirror
import run
import tiering

DELAY_S = 0.02
PAGE = 1000
RESTORE_GOAL_S = 60
PURGE_GOAL = 1000  # objects a second


class Request(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1
    disable_nagle_algorithm = True

    def handle_expect_100(self):
        super().handle_expect_100()
        self.wfile.flush()
        return True

    def respond(self):
        path, _, query = self.path.partition("?")
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        name = path.removeprefix("/slow").lstrip("/")
        time.sleep(DELAY_S)
        with self.server.mutex:
            if self.command != "GET":
                status, body = self.server.change(self.command, name, body)
            elif name:
                status, body = self.server.read(name, self.headers["Range"])
            else:
                status, body = self.server.page(dict(urllib.parse.parse_qsl(query)))
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_DELETE = do_GET = do_POST = do_PUT = respond


class SlowStore(http.server.ThreadingHTTPServer):
    """It checks neither signatures nor checksums."""
    request_queue_size = 64

    def __init__(self, folder):
        super().__init__(("127.0.0.1", 0), Request)
        self.mutex = threading.Lock()
        self.order = folder.names()  # keeps the names of removed objects
        self.contents = {name: folder.get(name) for name in self.order}
        self.data_objects = sum("/data/" in name for name in self.order)
        keys = folder.home / "credentials"
        keys.write_text("aws_access_key_id=any\naws_secret_access_key=any\n")
        self.settings = {"remote.storage.url": "s3://slow", "remote.storage.s3.credentials.file": keys,
                         "remote.storage.s3.endpoint": f"http://127.0.0.1:{self.server_port}"}

    def change(self, method, name, body):
        if method == "PUT":
            at = bisect.bisect_left(self.order, name)
            if self.order[at:at + 1] != [name]:
                self.order.insert(at, name)
            self.contents[name] = body
            return 200, b""
        for key in [name] if name else re.findall("<Key>(.*?)</Key>", body.decode()):
            self.data_objects -= self.contents.pop(key, None) is not None and "/data/" in key
        return 200, b"<DeleteResult/>"

    def read(self, name, wanted):
        if name not in self.contents:
            return 404, b"<Error><Code>NoSuchKey</Code></Error>"
        bounds = [int(number) for number in re.findall(r"\d+", wanted or "")]
        return (206, self.contents[name][bounds[0]:bounds[1] + 1]) if bounds else (200, self.contents[name])

    def page(self, query):
        prefix = query.get("prefix", "")
        after = max(prefix, query.get("start-after", ""), query.get("continuation-token", ""))
        span = self.order[bisect.bisect(self.order, after):bisect.bisect(self.order, prefix + "~")]
        names = list(itertools.islice(filter(self.contents.__contains__, span), PAGE + 1))
        parts = [f"<Contents><Key>{name}</Key><Size>{len(self.contents[name])}</Size>"
                 "<LastModified>2025-01-01T00:00:00Z</LastModified></Contents>" for name in names[:PAGE]]
        parts.append(f"<IsTruncated>true</IsTruncated><NextContinuationToken>{names[-2]}</NextContinuationToken>"
                     if names[PAGE:] else "<IsTruncated>false</IsTruncated>")
        return 200, f"<ListBucketResult>{''.join(parts)}</ListBucketResult>".encode()


class RestoredNode(tiering.SingleNode):
    def start_controller(self):
        subprocess.run([self.bench.program("millrace-controller"), "--config", self.path("controller.properties"),
                        "--restore-from-store", "--yes"], stdout=self.log, check=True)
        super().start_controller()


def upload(bench, folder):
    """Returns the end offsets."""
    options = bench.options
    folder.settings["remote.backup.interval.ms"] = 1000
    node = tiering.SingleNode(bench, "lost", folder)
    try:
        node.start()
        address = f"127.0.0.1:{node.port}"
        create = [bench.program("millrace"), "topic", "create", "many", "-p", str(options.partitions), "-b", address,
                  "-c", tiering.TIERED]
        mirror.wait_for("topic", lambda: subprocess.run(create, capture_output=True, check=False).returncode == 0)
        tiering.fill(bench, address, "many", "--partitions", options.partitions, "--connections", options.partitions,
                     "--records", 1, "--depth", 8, "--bytes",
                     options.partitions * options.objects * tiering.BATCH_BYTES)
        tiering.await_uploaded(address, "many")
        uploaded = time.time()
        mirror.wait_for("backup", lambda: any(path.stat().st_mtime > uploaded
                                              for path in folder.data.glob("*/cluster/metadata")))
        return tiering.offsets(address, "many", tiering.tiered_cluster.LATEST)
    finally:
        node.stop()


def restore(node, ends):
    begin = time.monotonic()
    node.start()
    address = f"127.0.0.1:{node.port}"
    mirror.millrace(node.bench, address, "status", "--wait")
    mirror.millrace(node.bench, address, "consume", "many", "--count", "1", "--format", "%o")
    seconds = time.monotonic() - begin
    if tiering.offsets(address, "many", tiering.tiered_cluster.LATEST) != ends:
        raise SystemExit("the restored partitions have other ends")
    print(f"restore of {len(ends)} partitions with {node.store.data_objects} objects: {seconds:.1f} s; "
          f"goal: {RESTORE_GOAL_S} s")
    return seconds <= RESTORE_GOAL_S


def purge(node):
    address, objects = f"127.0.0.1:{node.port}", node.store.data_objects
    mirror.millrace(node.bench, address, "config", "set", "cluster", "remote.old.cluster.gone=true",
                    "log.remote.undelete.ms=0", "--yes")
    mirror.millrace(node.bench, address, "config", "unset", "cluster", "log.deletion.paused", "--yes")
    time.sleep(30)  # the controller watches the old cluster's claims for 21 s
    begin = time.monotonic()
    mirror.millrace(node.bench, address, "topic", "delete", "many", "--purge", "--yes")
    mirror.wait_for("purge", lambda: node.store.data_objects == 0)
    rate = objects / (time.monotonic() - begin)
    print(f"purge: {rate:.0f} objects a second; goal: {PURGE_GOAL}")
    return rate >= PURGE_GOAL


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", default=os.path.join(run.ROOT, "build", "release"), help="default: build/release")
    parser.add_argument("--partitions", type=int, default=100, help="default: %(default)s")
    parser.add_argument("--objects", type=int, default=1000, help="of each partition (default: %(default)s)")
    parser.add_argument("--scratch", help="directory for the data (default: build/bench)")
    parser.set_defaults(loops=len(os.sched_getaffinity(0)))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that the servers are stopped
    os.environ["no_proxy"] = "*"
    bench = run.Bench(parser.parse_args())
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tiering.stores.Folder(tiering.fast_directory(bench)))
        ends = upload(bench, folder)
        node = RestoredNode(bench, "restored", SlowStore(folder))
        threading.Thread(target=node.store.serve_forever, daemon=True).start()
        stack.callback(node.stop)
        met = [restore(node, ends), purge(node)]
    shutil.rmtree(bench.scratch)  # after a failure the logs stay
    sys.exit(0 if all(met) else "a goal is MISSED")


if __name__ == "__main__":
    main()
