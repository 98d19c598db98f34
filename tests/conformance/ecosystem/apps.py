"""What is built on Kafka runs unchanged: Kafka Streams counts words, also when it is killed and its state has to come
back from the compacted changelog; Kafka Connect copies a file to a topic and the topic to a file. Both run
under the manual's example of a topic policy."""
import collections
import json
import os
import random
import shutil
import subprocess
import tempfile
import urllib.error
import urllib.request

import clients
import topic_policies
import topics
from cluster import MILLRACE, wait_until
from ports import free_port
from suite import BUILD, Failure, command, expect

SECONDS = 240
WORDS = ('mill', 'race', 'water', 'wheel', 'stone', 'flour', 'river', 'grain')
LINES = 2000


def produce(cluster, topic, lines):
    command([MILLRACE, 'produce', topic, '--bootstrap', cluster.bootstrap], SECONDS, input='\n'.join(lines) + '\n')


def last_values(cluster, topic):
    """The newest value of each key."""
    text = command([MILLRACE, 'consume', topic, '--from', 'beginning', '--exit', '--format', '%k %s\\n', '--bootstrap',
                    cluster.bootstrap], SECONDS)
    return dict(line.split(' ') for line in text.splitlines() if line)


class Application:
    """A program that runs until its standard input ends, or until it is killed."""

    def __init__(self, words, log):
        with open(log, 'ab') as file:
            self.process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=file, stderr=file)
        self.log = log

    def check(self):
        if self.process.poll() is not None:
            with open(self.log, encoding='utf-8', errors='replace') as file:
                raise Failure(f'it ended with {self.process.returncode}:\n{file.read()[-4000:]}')

    def end(self):
        self.process.stdin.close()
        try:
            self.process.wait(SECONDS)
        except subprocess.TimeoutExpired:
            self.kill()
            raise Failure('it does not end') from None

    def kill(self):
        self.process.kill()
        self.process.wait()


def counted(cluster, topic, application, expected):
    """Waits until the topic says what was expected."""
    seen = {}

    def look():
        application.check()
        seen.clear()
        seen.update(last_values(cluster, topic))
        return all(int(seen.get(word, 0)) >= count for word, count in expected.items())

    try:
        wait_until('all words are counted', SECONDS, look)
    except Failure:
        raise Failure(f'{topic}: expected {dict(expected)}, got {seen}') from None
    return {word: int(count) for word, count in seen.items()}


def count_words(suite, guarantee, protocol):
    """Half of the lines; then the program is killed, its state directory removed, and the rest comes."""
    name = f'words-{guarantee.replace("_", "-")}-{protocol}-{suite.tag}'
    counts = f'{name}-counts'
    folder = tempfile.mkdtemp(prefix='streams-', dir=BUILD)
    chance = random.Random(7)
    lines = [' '.join(chance.choices(WORDS, k=5)) for _ in range(LINES)]
    words = clients.java('apps') + ['WordCount', suite.cluster.bootstrap, name, name, counts, guarantee]
    application = None
    try:
        for topic in (name, counts):
            topics.create(suite.cluster, topic, 4, replicas=3)
        for half, state in ((lines[:LINES // 2], 'first'), (lines[LINES // 2:], 'second')):
            application = Application([*words, os.path.join(folder, state), protocol], os.path.join(folder, 'log'))
            produce(suite.cluster, name, half)
            expected = collections.Counter(' '.join(lines if state == 'second' else half).split())
            seen = counted(suite.cluster, counts, application, expected)
            if state == 'first':
                application.kill()
        application.end()
        # At least once: what was done after the last commit before the kill may count twice.
        extra = sum(seen.values()) - sum(expected.values())
        if extra and guarantee != 'at_least_once':
            raise Failure(f'{extra} words were counted twice')
        print(f'    {sum(seen.values())} words counted, {extra} of them twice')
    finally:
        if application:
            application.kill()
        shutil.rmtree(folder, ignore_errors=True)


def properties(path, **values):
    with open(path, 'w', encoding='utf-8') as file:
        for name, value in values.items():
            file.write(f'{name.replace("_", ".")}={value}\n')
    return path


class Files:
    """A file that a connector reads, and one that another connector writes from the topic."""

    def __init__(self, suite, kind):
        self.folder = tempfile.mkdtemp(prefix='connect-', dir=BUILD)
        self.topic = f'connect-{kind}-{suite.tag}'
        self.connectors = {}
        for name in ('source', 'sink'):
            self.connectors[f'{name}-{kind}-{suite.tag}'] = {
                'connector.class': f'org.apache.kafka.connect.file.FileStream{name.capitalize()}Connector',
                'tasks.max': '1', 'file': self.path(name), 'topics' if name == 'sink' else 'topic': self.topic}
        self.lines = []

    def path(self, name):
        return os.path.join(self.folder, name)

    def write(self):
        more = [f'line {len(self.lines) + i}\n' for i in range(LINES)]
        with open(self.path('source'), 'a', encoding='utf-8') as file:
            file.writelines(more)
        self.lines += more

    def copied(self, again=False):
        """Whether all lines are there. `again`: some may be there twice, for a task was killed."""
        if not os.path.exists(self.path('sink')):
            return False
        with open(self.path('sink'), encoding='utf-8') as file:
            lines = file.readlines()
        return set(lines) == set(self.lines) if again else lines == self.lines

    def worker(self, suite, name, **more):
        """The settings of a worker, and the port where it takes orders."""
        converter = 'org.apache.kafka.connect.storage.StringConverter'
        port = free_port()
        return properties(self.path(name), bootstrap_servers=suite.cluster.bootstrap, key_converter=converter,
                          value_converter=converter, offset_flush_interval_ms=500,
                          listeners=f'http://127.0.0.1:{port}', **more), port


def copy_file(suite):
    """A standalone worker with Kafka's file source and file sink."""
    files = Files(suite, 'alone')
    settings, _ = files.worker(suite, 'worker', offset_storage_file_filename=files.path('offsets'))
    connectors = [properties(files.path(f'{name}.properties'), name=name, **values)
                  for name, values in files.connectors.items()]
    files.write()
    application = Application(
        clients.java('apps') + ['org.apache.kafka.connect.cli.ConnectStandalone', settings, *connectors],
        files.path('log'))
    try:
        wait_until('the file is copied', SECONDS, lambda: application.check() or files.copied())
    finally:
        application.kill()
        shutil.rmtree(files.folder, ignore_errors=True)


def order(port, name, values):
    """Asks a worker for a connector. False: it is not ready yet."""
    request = urllib.request.Request(f'http://127.0.0.1:{port}/connectors/{name}/config', method='PUT',
                                     data=json.dumps(values).encode(), headers={'Content-Type': 'application/json'})
    try:
        with urllib.request.urlopen(request, timeout=SECONDS) as answer:
            return answer.status in (200, 201)
    except (urllib.error.URLError, ConnectionError):
        return False


def share_work(suite, exactly_once):
    """Two distributed workers; one is killed, and the other goes on from the offsets in the compacted topics. Lines may
    come again then, unless the source writes them and its offsets in transactions."""
    files = Files(suite, 'once' if exactly_once else 'shared')
    kept = {f'{what}_storage_topic': f'{files.topic}-{what}' for what in ('config', 'offset', 'status')}
    if exactly_once:
        kept.update(exactly_once_source_support='enabled', consumer_isolation_level='read_committed')
    workers = []
    ports = []
    files.write()
    try:
        for name in ('one', 'two'):
            settings, port = files.worker(suite, name, group_id=files.topic, session_timeout_ms=10000,
                                          scheduled_rebalance_max_delay_ms=1000, **kept)
            words = clients.java('apps') + ['org.apache.kafka.connect.cli.ConnectDistributed', settings]
            workers.append(Application(words, files.path('log')))
            ports.append(port)
        for name, values in files.connectors.items():
            wait_until(f'{name} is taken', SECONDS,
                       lambda name=name, values=values: workers[1].check() or order(ports[1], name, values))
        wait_until('the file is copied', SECONDS, lambda: workers[1].check() or files.copied())
        workers[0].kill()
        files.write()
        wait_until('the rest is copied', SECONDS, lambda: workers[1].check() or files.copied(again=True))
        if exactly_once:
            text = command([MILLRACE, 'consume', files.topic, '--from', 'beginning', '--exit', '--bootstrap',
                            suite.cluster.bootstrap], SECONDS)
            expect('lines in the topic', ''.join(files.lines), text)
    finally:
        for worker in workers:
            worker.kill()
        shutil.rmtree(files.folder, ignore_errors=True)


def run_applications(suite):
    for protocol in ('classic', 'streams'):
        if suite.full:
            suite.test(f'Kafka Streams counts words, at least once, {protocol} protocol', count_words, suite,
                       'at_least_once', protocol)
        suite.test(f'Kafka Streams counts words, exactly once, {protocol} protocol', count_words, suite,
                   'exactly_once_v2', protocol)
    suite.test('Kafka Connect copies a file', copy_file, suite)
    if suite.full:
        suite.test('Kafka Connect shares its work, and goes on when a worker is killed', share_work, suite, False)
    suite.test('Kafka Connect copies exactly once when a worker is killed', share_work, suite, True)


def run(suite):
    suite.cluster.start()
    with topic_policies.example_policy(suite):
        suite.test('the topic policy refuses what breaks it', topic_policies.violations_are_refused, suite)
        suite.test('an older topic may improve but not worsen', topic_policies.older_topics_may_improve, suite)
        run_applications(suite)
