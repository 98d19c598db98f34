"""Hostile peers at a node's and at a controller's port: frames (peers_frames), requests (peers_requests), batches
(peers_batches), sheer numbers (peers_crowd), chance (peers_chance) and made-up producers (peers_producers).
docs/limits.md states what each gets and which memory it may cost."""
import peers_batches
import peers_chance
import peers_crowd
import peers_frames
import peers_producers
import peers_requests
import topics
from lab import Lab
from processes import Cluster

TOPIC = 'neighbour'
# Small limits, so that what a peer can make a process hold shows within seconds.
FRAME_MAX = 8 << 20
QUEUED_MAX = 32 << 20
DECOMPRESSED_MAX = 16 << 20
SETTINGS = {'socket.request.max.bytes': FRAME_MAX, 'queued.max.request.bytes': QUEUED_MAX,
            'max.decompressed.message.bytes': DECOMPRESSED_MAX}
CONTROLLER_SETTINGS = {key: SETTINGS[key] for key in ('socket.request.max.bytes', 'queued.max.request.bytes')}


def attack(suite, cluster, server, topic, kind):
    lab = Lab(suite, cluster, server, topic, kind)
    try:
        for module in (peers_frames, peers_requests, peers_batches, peers_crowd, peers_chance, peers_producers):
            for test, memory_mib in module.tests(kind):
                lab.test(test, memory_mib)
    finally:
        lab.stop()


def crowd(suite):
    """Processes that may have few files open, and more clients than that."""
    limit = {'max.connections.per.ip': peers_crowd.PER_ADDRESS}
    cluster = Cluster(suite, 'crowd', settings=limit, controller_settings=limit, below=suite.memory)
    for server in cluster.servers:
        server.descriptors = peers_crowd.DESCRIPTORS
    cluster.start()
    topics.create(cluster, TOPIC)
    for server, topic, kind in ((cluster.nodes[0], TOPIC, 'node'), (cluster.controller_servers[0], '-', 'controller')):
        lab = Lab(suite, cluster, server, topic, kind)
        try:
            lab.test(peers_crowd.one_address_cannot_take_all_connections, peers_frames.FEW_MIB)
            lab.test(peers_crowd.more_clients_than_files_that_may_be_open, peers_frames.FEW_MIB)
        finally:
            lab.stop()
    cluster.stop()


def idle(suite):
    """Only this cluster has a short idle timeout: elsewhere it would close the connections of a test that is slow."""
    limit = {'connections.max.idle.ms': int(peers_frames.IDLE_SECONDS * 1000)}
    cluster = Cluster(suite, 'idle', settings=SETTINGS | limit, controller_settings=CONTROLLER_SETTINGS | limit,
                      below=suite.memory).start()
    topics.create(cluster, TOPIC)
    for server, topic, kind in ((cluster.nodes[0], TOPIC, 'node'), (cluster.controller_servers[0], '-', 'controller')):
        lab = Lab(suite, cluster, server, topic, kind)
        try:
            lab.test(peers_frames.frames_cut_anywhere_and_silent_are_closed_as_idle, peers_frames.QUEUE_MIB)
            lab.test(peers_crowd.ten_thousand_idle_connections_are_kept_and_closed_in_time, peers_crowd.IDLE_MIB)
        finally:
            lab.stop()
    cluster.stop()


def run(suite):
    cluster = Cluster(suite, 'peers', settings=SETTINGS, controller_settings=CONTROLLER_SETTINGS,
                      below=suite.memory).start()
    topics.create(cluster, TOPIC)
    attack(suite, cluster, cluster.nodes[0], TOPIC, 'node')
    attack(suite, cluster, cluster.controller_servers[0], '-', 'controller')
    cluster.stop()
    idle(suite)
    crowd(suite)
