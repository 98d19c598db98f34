"""Idempotent producers and groups keep running while their address is redirected from Kafka to the promoted mirror."""
import concurrent.futures
import contextlib
import socket
import threading

import batch
import clients
import drills
from cluster import await_equal, wait_until
from mirror_walk import MEMBERS, PARTITIONS, RATE, await_commits, expect_once, records_of, start_members, start_producer
from suite import HANG_SECONDS, Skip

TOPIC = 'redirected'
NOT_ENOUGH_REPLICAS = 19
GO_MEMBERS = (('go', 'range'), ('go', 'consumer'), ('sarama', 'range'))
RESTARTED_CLIENT = 'go'  # franz-go does not accept that a topic has a new id


def endpoint(address):
    host, port = address.split(':')
    return host, int(port)


def shut_down(*sockets):
    for one in sockets:
        with contextlib.suppress(OSError):
            one.shutdown(socket.SHUT_RDWR)


class Forwarder:
    """Passes the connections to `bootstrap` on to another address, like a load balancer."""

    def __init__(self, bootstrap, destination):
        self.bootstrap = bootstrap
        self.destination = destination
        self.drops_responses = False
        self.deprived = set()  # the sockets for which a response was dropped
        self.sockets = []
        self.lock = threading.Lock()
        self.listener = socket.create_server(endpoint(bootstrap))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with self.listener, contextlib.suppress(OSError):
            while True:
                client = self.listener.accept()[0]
                with self.lock:
                    if self.destination is None:
                        client.close()
                        continue
                    server = socket.create_connection(endpoint(self.destination))
                    self.sockets += [client, server]
                for arguments in ((client, server, False), (server, client, True)):
                    arguments[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=self.copy, args=arguments, daemon=True).start()

    def copy(self, reader, writer, responses):
        with reader:
            with contextlib.suppress(OSError):
                while data := reader.recv(1 << 16):
                    if responses and self.drops_responses:
                        self.deprived.add(writer)
                    else:
                        writer.sendall(data)
            shut_down(reader, writer)

    def redirect(self, destination):
        """Ends all connections. With None, it also closes new ones."""
        with self.lock:
            shut_down(*self.sockets)
            self.destination, self.sockets, self.drops_responses = destination, [], False

    def close(self):
        self.redirect(None)
        shut_down(self.listener)


def available_go_members():
    try:
        clients.sarama()  # it needs the same Go as franz-go's consumer protocol
    except Skip as skip:
        print(f'    without franz-go and Sarama: {skip}')
        return ()
    return GO_MEMBERS


def await_writes(side, names, offsets):
    """Waits until every producer has written to the first partition beyond these offsets."""
    await_equal('producers with new records', set(names), lambda: {
        name for name in names for one in side.batches(TOPIC, 0, offsets[0]) if name.encode() in one})


def redirect(pair):
    source, target = pair.source, pair.target
    source.create(TOPIC, PARTITIONS)
    pair.add('redirect', TOPIC)
    with contextlib.ExitStack() as stack:
        writers, readers = (stack.enter_context(contextlib.closing(Forwarder(*addresses)))
                            for addresses in pair.kafka.behind.items())
        kinds = (*MEMBERS, *available_go_members())
        members = start_members(stack, kinds, readers, TOPIC)
        for group, member in members.items():
            wait_until(f'partitions of {group}', HANG_SECONDS, member.has)
        producers = [start_producer(stack, client, client, writers, TOPIC) for client in ('java', 'librdkafka')]
        await_writes(source, ('java', 'librdkafka'), [0])
        await_commits(source, members, TOPIC, [end + RATE for end in source.ends(TOPIC)])
        # Kafka stores batches that the producers get no response for, so they send them to the mirror again.
        writers.drops_responses = True
        wait_until('lost responses', HANG_SECONDS, lambda: len(writers.deprived) >= len(producers))
        writers.redirect(None)
        # A record that was read and not yet committed would be read again, as in any rebalance.
        await_commits(source, members, TOPIC, source.ends(TOPIC))
        readers.redirect(None)
        for (client, _), member in zip(kinds, members.values(), strict=True):
            if client == RESTARTED_CLIENT:
                member.stop()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            promotion = pool.submit(pair.mirror, 'promote', 'redirect')
            # Until then, the leaders refuse writes for good. The probe has a wrong checksum, so it is never stored.
            for partition in range(PARTITIONS):
                wait_until('the promotion begins', HANG_SECONDS, lambda partition=partition: promotion.done() or
                           target.append(TOPIC, batch.build([b'probe'], crc=0), partition) == NOT_ENOUGH_REPLICAS)
            writers.redirect(target.bootstrap.split(',')[0])
            promotion.result()
        readers.redirect(target.bootstrap.split(',')[0])
        successors = start_members(stack, [kind for kind in kinds if kind[0] == RESTARTED_CLIENT], readers, TOPIC)
        await_writes(target, ('java', 'librdkafka'), source.ends(TOPIC))
        for producer in producers:
            producer.stop()
        drills.check_stored(target, TOPIC, producers, PARTITIONS)
        await_commits(target, members, TOPIC, target.ends(TOPIC))
        values, old = target.read(TOPIC), set(source.read(TOPIC))
        for group, member in members.items():
            later = records_of(successors[group]) if group in successors else []
            read = records_of(member) + later
            # A member goes on fetching until its first heartbeat here is refused, and cannot commit what it has read
            # by then. So new records may repeat, as in any rebalance. Those from the source were committed.
            expect_once(group, values, [value for value in read if value in old] + list(set(read) - old))
