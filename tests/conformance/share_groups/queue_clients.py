"""What each client's share consumer must do with its default settings, against three partitions with three leaders.

Nothing is timed. Where a fault would only be slow, the test makes it outlast HANG_SECONDS."""
import os
from typing import Any

import clients
from cluster import wait_until
from queue_additions import ORDERED, dead_letter_settings, read_dead_letters
from queue_support import Queue, as_kafka, needs_additions
from suite import HANG_SECONDS, HERE, command, expect

LEADERS = 3
# Longer than HANG_SECONDS, so that a test cannot pass by an expiry. The nodes of cluster.py allow it.
FOR_EVER_MS = '600000'


def scripts_and_transactions(suite: Any, client: str) -> None:
    """The group has Kafka's defaults but for its start, so it also gets aborted records. Each transaction's marker
    comes when the workers have finished the records before it."""
    with Queue(suite, f'scripts-{client}', LEADERS) as queue:
        queue.expect_three_leaders()
        queue.start(client, 2)
        queue.await_members(2)
        for partition, two in enumerate((('a', 'rrra'), ('j', 'r'), ('ra', 'rj'))):
            queue.send([f'{script}:{script}' for script in two], '-z', 'lz4', '-p', str(partition))
        queue.await_records(6)
        queue.await_lag(0)
        as_kafka('delivery counts by script', queue.counts())
        needs_additions(suite.cluster)
        names = ('first', '-aborted', 'last')
        command([clients.venv_python(), '-B', os.path.join(HERE, 'clients', 'transact_slowly.py'),
                 suite.cluster.bootstrap, queue.name, str(LEADERS), str(queue.path), *names], HANG_SECONDS)
        # A marker that nobody acknowledges counts as lag until five locks of 30 s have expired.
        queue.await_lag(0)
        expect('deliveries', [[1] * LEADERS] * len(names), [queue.counts()[name] for name in names])
        queue.stop_workers()
        queue.await_members(0)


def retries_beside_healthy_records(suite: Any, queue: Queue, settings: dict[str, str]) -> None:
    """All records are in one partition, so the worker has two idle leaders."""
    failing, healthy = 300, 100
    queue.send([f'{number} failing-{number}:r' for number in range(failing)], '-K', ' ', '-p', '0')
    queue.await_records(failing)
    queue.send([f'{number + failing} healthy-{number}:a' for number in range(healthy)], '-K', ' ', '-p', '0')
    queue.await_lag(0)
    expect('deliveries', {f'failing-{number}': [1, 2] for number in range(failing)}
           | {f'healthy-{number}': [1] for number in range(healthy)}, queue.counts())
    wait_until('the dead letters', HANG_SECONDS, lambda: len(read_dead_letters(suite, settings)) == failing)


def order_per_key(queue: Queue) -> None:
    """One key has more records than a worker could finish that waited at each idle leader."""
    lengths = {'long': HANG_SECONDS + 30} | {f'short{key}': 4 for key in range(12)}
    scripts = {key: ['ra' if number % 10 == 2 else 'a' for number in range(length)] for key, length in lengths.items()}
    queue.send([f'{key} {key}.{number}:{script}' for key in scripts for number, script in enumerate(scripts[key])],
               '-K', ' ', '-z', 'zstd')
    queue.await_lag(0)
    names = [delivery.name for delivery in queue.deliveries()]
    for key, line in scripts.items():
        expect(f'deliveries of key {key}', [f'{key}.{number}' for number, script in enumerate(line) for _ in script],
               [name for name in names if name.startswith(f'{key}.')])


def a_killed_worker(queue: Queue) -> None:
    """A second worker takes some of the partitions, and dies before it has finished a record."""
    def send(name: str) -> None:
        for partition in range(LEADERS):
            queue.send([f'{name}-{partition}:a'], '-p', str(partition))

    before = len(queue.counts())
    queue.start('go', work_ms=int(FOR_EVER_MS))
    queue.await_members(2)
    send('before')
    queue.await_records(before + 1)
    queue.kill_worker(1)
    send('after')
    queue.await_records(before + 2 * LEADERS)
    queue.await_lag(0)


def retries_order_and_a_killed_worker(suite: Any, client: str) -> None:
    """One worker goes through all three, because starting it costs more than they do."""
    needs_additions(suite.cluster)
    suite.cluster.needs_processes()
    settings = {**dead_letter_settings(suite, client), **ORDERED, 'share.retry.backoff.ms': '20',
                'share.delivery.count.limit': '2', 'share.session.timeout.ms': FOR_EVER_MS}
    with Queue(suite, f'ordered-{client}', LEADERS, settings) as queue:
        queue.expect_three_leaders()
        queue.start(client)
        queue.await_members(1)
        retries_beside_healthy_records(suite, queue, settings)
        order_per_key(queue)
        a_killed_worker(queue)


TESTS = (retries_order_and_a_killed_worker, scripts_and_transactions)
