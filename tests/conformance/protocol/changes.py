"""Clients go on while the cluster changes under them: their topic is deleted and made again, their node starts."""
import os
import shutil
import subprocess
import tempfile

import clients
from cluster import MILLRACE, UP_SECONDS
from ports import cluster_port
from suite import BUILD, HERE, command, expect

SECONDS = 120
STARTS = 3


def script(name):
    return [clients.venv_python(), '-B', os.path.join(HERE, 'clients', name)]


def producer_goes_on(suite):
    print('    ' + command([*script('remade_librdkafka.py'), suite.cluster.bootstrap, f'remade-{suite.tag}'],
                           SECONDS).strip())


def consumer_goes_on(suite):
    print('    ' + command([*clients.java('client'), 'Remade', suite.cluster.bootstrap, f'kept-{suite.tag}',
                            f'remade-java-{suite.tag}'], SECONDS).strip())


def start_once(words, directory):
    """A cluster of one node, whose first client has waited for it."""
    port = str(cluster_port())
    dev = ['--dir', directory]
    client = subprocess.Popen([*words, f'127.0.0.1:{port}', 'early'], stdout=subprocess.PIPE, text=True)
    try:
        command([MILLRACE, 'dev', 'up', *dev, '--port', port, '--nodes', '1', '--controllers', '1'], UP_SECONDS)
        expect('nodes in the first answer', '1\n', client.communicate(timeout=SECONDS)[0])
    finally:
        client.kill()
        client.wait()
        command([MILLRACE, 'dev', 'down', '--purge', *dev], UP_SECONDS)


def starts_are_not_seen():
    words = script('early_librdkafka.py')
    for _ in range(STARTS):
        directory = tempfile.mkdtemp(prefix='early-', dir=BUILD)
        try:
            start_once(words, directory)
        finally:
            shutil.rmtree(directory, ignore_errors=True)


def run(suite):
    suite.cluster.start()
    suite.test('an idempotent producer goes on in a topic that was made again', producer_goes_on, suite)
    suite.test('a consumer goes on, and in peace, while one of its topics is gone', consumer_goes_on, suite)
    suite.test('a client that waits for a node is told of the cluster', starts_are_not_seen)
