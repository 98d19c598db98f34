"""How many round trips a command takes one after the other, counted by relays in front of all servers."""
import contextlib
import importlib
import os
import queue
import socket
import sys
import tempfile
import threading
import time
import types

import topics
from cluster import MILLRACE
from suite import BUILD, HANG_SECONDS, ROOT, command, expect

CLIENT_ID = 'counted'
# Lets a command send all that it can before the first response arrives.
DELAY_SECONDS = 0.15
NODES = 12


def background(work, *arguments):
    def until_closed():
        with contextlib.suppress(OSError):
            work(*arguments)
    threading.Thread(target=until_closed, daemon=True).start()


class Relays:
    """A request is one round trip deeper than the deepest response that the command had received before it."""

    def __init__(self, stack):
        self.stack, self.depths = stack, [0]

    def before(self, port):
        listener = self.stack.enter_context(socket.create_server(('127.0.0.1', 0)))
        self.stack.callback(listener.shutdown, socket.SHUT_RDWR)
        background(self.accept, listener, port)
        return f'127.0.0.1:{listener.getsockname()[1]}'

    def accept(self, listener, port):
        while True:
            background(self.requests, listener.accept()[0], port)

    @staticmethod
    def frames(source):
        source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while size := source.recv(4, socket.MSG_WAITALL):
            yield size + source.recv(int.from_bytes(size, 'big'), socket.MSG_WAITALL)

    def requests(self, client, port):
        pending = queue.SimpleQueue()
        with client, socket.create_connection(('127.0.0.1', port)) as server:
            background(self.responses, server, client, pending, self.depths)
            for frame in self.frames(client):
                counted = CLIENT_ID.encode() in frame
                pending.put((max(self.depths) + 1, time.monotonic() + DELAY_SECONDS) if counted else (0, 0))
                server.sendall(frame)

    def responses(self, server, client, pending, depths):
        for frame in self.frames(server):
            depth, due = pending.get()
            time.sleep(max(0, due - time.monotonic()))
            depths.append(depth)
            client.sendall(frame)


def commands_ask_the_servers_side_by_side():
    sys.path.append(os.path.join(ROOT, 'tests', 'hostile'))
    with tempfile.TemporaryDirectory(prefix='round-trips-', dir=BUILD) as folder, contextlib.ExitStack() as stack:
        relays = Relays(stack)
        cluster = importlib.import_module('processes').Cluster(
            types.SimpleNamespace(clusters=[]), 'cluster', 3, NODES, below=folder, controller_settings={'http.port': 0},
            settings={'http.port': 0, 'offsets.topic.num.partitions': NODES, 'offsets.topic.replication.factor': 1,
                      'group.initial.rebalance.delay.ms': 0})
        stack.callback(cluster.stop)
        for server in cluster.servers:
            server.program = os.path.join(os.path.dirname(MILLRACE), os.path.basename(server.program))
            server.address = relays.before(server.port)
        for node in cluster.nodes:
            node.settings['advertised.listeners'] = f'PLAINTEXT://{node.address}'
        cluster.start()

        def millrace(line, **options):
            return command([MILLRACE, *line.split(), '--bootstrap', cluster.nodes[0].address,
                            '--controllers', cluster.controllers], HANG_SECONDS, **options)

        topics.create(cluster, 'orders', NODES)
        millrace('produce orders -K :', input=''.join(f'{key}:value\n' for key in range(200)))
        for group in range(NODES):
            millrace(f'consume orders --group group-{group} --from beginning --count 1')
        millrace('status --wait')
        # They take 4, 14 and 14, and a few more if the command is descheduled between two requests.
        for line, most in (('status', 12), ('group lag', 24), ('group lag group-0', 24)):
            relays.depths = [0]
            millrace(f'{line} -X client.id={CLIENT_ID}')
            taken = max(relays.depths)
            expect(f'whether the {taken} round trips of `{line}` are at most {most}', True, 0 < taken <= most)
