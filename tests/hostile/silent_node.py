"""What the clients of a healthy node notice when another node is killed, or goes silent."""
import contextlib
import signal
import time

import batch
import wire
from cluster import wait_until
from processes import Cluster
from suite import HANG_SECONDS, expect

LEADER_NOT_AVAILABLE = 5
FETCH_SESSION_TOPIC_ID_ERROR = 106
NOTICE_SECONDS = 4  # several heartbeats, by which the nodes learn of a silent one
BACKLOG = 20


def connect(stack, node, software=None):
    connection = stack.enter_context(wire.Connection(node.address))
    if software is not None:
        connection.ask('ApiVersions', 3, client_software_name=software, client_software_version='1')
    connection.ask('Metadata', topics=[])
    return connection


def is_open(connection):
    try:
        connection.ask('ApiVersions', 0)
    except (OSError, wire.Closed):
        return False
    return True


def fetch_error(connection):
    return connection.ask('Fetch', 13, replica_id=-1, max_wait_ms=0, session_epoch=-1, topics=[])['error_code']


def partition_error(connection, topic):
    answer = connection.ask('Fetch', 11, replica_id=-1, max_wait_ms=0, max_bytes=1000, session_epoch=-1, topics=[
        {'topic': topic, 'partitions': [{'partition': 0, 'current_leader_epoch': -1, 'fetch_offset': 0}]}])
    return answer['responses'][0]['partitions'][0]['error_code']


def send_record(connection, topic, acks):
    connection.send('Produce', 12, acks=acks, timeout_ms=HANG_SECONDS * 1000, topic_data=[
        {'name': topic, 'partition_data': [{'index': 0, 'records': batch.build([b'x'], int(time.time() * 1000))}]}])


def wait_for_nodes(connection, count):
    wait_until(f'{count} nodes', HANG_SECONDS, lambda: len(connection.ask('Metadata', topics=[])['brokers']) == count)


def killed_node(cluster):
    with contextlib.ExitStack() as stack:
        named, java = (connect(stack, cluster.nodes[0], name) for name in ('librdkafka', 'apache-kafka-java'))
        cluster.nodes[2].signal(signal.SIGKILL)
        cluster.nodes[2].code()
        wait_for_nodes(java, 2)
        time.sleep(NOTICE_SECONDS)
        cluster.nodes[2].start()
        expect('the connection is open', True, is_open(named))
        expect('the error of a fetch', 0, fetch_error(java))
    cluster.wait_ready()


def silent_node(cluster):
    node, _, silent = cluster.nodes
    with contextlib.ExitStack() as stack:
        java = connect(stack, node, 'apache-kafka-java')
        reader, bystander, producer = (connect(stack, node, 'librdkafka') for _ in range(3))
        others = [connect(stack, node, name) for name in ('sarama', None)]
        java.ask('CreateTopics', 7, timeout_ms=HANG_SECONDS * 1000, topics=[
            {'name': name, 'num_partitions': -1, 'replication_factor': -1,
             'assignments': [{'partition_index': 0, 'broker_ids': replicas}]}
            for name, replicas in (('local', [1]), ('shared', [1, 3, 2]), ('moving', [3, 1, 2]))])
        wait_until('the leaders', HANG_SECONDS,
                   lambda: partition_error(reader, 'local') == partition_error(reader, 'shared') == 0)
        send_record(producer, 'local', -1)
        producer.receive()
        silent.signal(signal.SIGSTOP)
        stack.callback(silent.signal, signal.SIGCONT)
        wait_until("Java's error", HANG_SECONDS, lambda: fetch_error(java) == FETCH_SESSION_TOPIC_ID_ERROR)
        (topic,) = java.ask('Metadata', topics=[{'name': 'moving'}])['topics']
        expect('the leader in the new metadata', 1, topic['partitions'][0]['leader_id'])
        time.sleep(NOTICE_SECONDS)
        expect('the error of a later fetch', 0, fetch_error(java))
        expect("librdkafka's errors", [LEADER_NOT_AVAILABLE, 0], [partition_error(reader, 'shared') for _ in range(2)])
        expect('the error of a topic that the silent node lacks', 0, partition_error(bystander, 'local'))
        expect('the errors of other libraries', [0, 0], [partition_error(each, 'shared') for each in others])
        expect("the producer's connection is open", True, is_open(producer))


def backlog_of_a_pause(cluster):
    paused = cluster.nodes[2]
    cluster.wait_ready()
    with contextlib.ExitStack() as stack:
        producer = connect(stack, paused, 'librdkafka')
        paused.signal(signal.SIGSTOP)
        stack.callback(paused.signal, signal.SIGCONT)
        wait_for_nodes(connect(stack, cluster.nodes[0]), 2)
        time.sleep(NOTICE_SECONDS)
        for _ in range(BACKLOG):
            send_record(producer, 'moving', -1)
        paused.signal(signal.SIGCONT)
        for _ in range(BACKLOG):
            producer.receive()
        expect('the connection is open', True, is_open(producer))


def run(suite):
    cluster = Cluster(suite, 'silent', nodes=3, below=suite.memory)
    cluster.nodes[0].settings['broker.silence.reconnect.enable'] = 'false'  # files of release 0.8.0 may have it
    cluster.start()
    suite.test('a killed node disturbs no client of another', killed_node, cluster)
    suite.test('a silent node makes consumers ask for metadata, and closes no connection', silent_node, cluster)
    suite.test('a node that was paused answers the writes that have waited for it', backlog_of_a_pause, cluster)
