"""The foreign clients: how each is fetched and started. `find` returns a command's first words, or raises Skip with
the name of what is missing. All are pinned: requirements here, java/*/pom.xml, go.mod with go.sum."""
import fcntl
import glob
import os
import shutil
import subprocess
import sys

from cluster import MILLRACE
from suite import BUILD, HERE, Failure, Skip, command

# crc32c: kafka-python is otherwise busy with that for most of its time.
REQUIREMENTS = ('confluent-kafka==2.16.2', 'kafka-python==3.0.13', 'python-snappy==0.7.3', 'lz4==4.4.5',
                'zstandard==0.26.0', 'crc32c==2.9.post0', 'aiokafka==0.15.0')
KAFKAJS = 'kafkajs@2.2.4'
MAVEN_COPY = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies'
FETCH_SECONDS = 600
NAMES = ('kcat', 'librdkafka', 'kafka-python', 'java', 'go', 'millrace')
# Heap for a JVM: 900 kB records by the thousand go through it, but never all at once.
JAVA_OPTIONS = ('-Xmx384m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1')


def needs(program, package=None):
    path = shutil.which(program)
    if not path:
        remedy = f'package {package}' if package else 'see deploy/toolchain.sh'
        raise Skip(f'{program} is not installed ({remedy})')
    return path


def fetched(stamp, text, fetch):
    """Runs `fetch` unless the stamp file says that exactly this was fetched."""
    path = os.path.join(BUILD, stamp + '.stamp')
    os.makedirs(BUILD, exist_ok=True)
    with open(path, 'a+', encoding='utf-8') as file:
        fcntl.flock(file, fcntl.LOCK_EX)  # another lane may be fetching the same
        file.seek(0)
        if file.read() != text:
            file.truncate(0)
            fetch()
            file.write(text)


def contents(*paths):
    text = ''
    for path in paths:
        with open(path, encoding='utf-8') as file:
            text += file.read()
    return text


def venv_python():
    folder = os.path.join(BUILD, 'venv')
    python = os.path.join(folder, 'bin', 'python')

    def fetch():
        shutil.rmtree(folder, ignore_errors=True)
        try:
            command([sys.executable, '-m', 'venv', folder], FETCH_SECONDS)
        except Failure:
            raise Skip('python3 -m venv does not work (package python3-venv)') from None
        command([python, '-m', 'pip', 'install', '-q', *REQUIREMENTS], FETCH_SECONDS)

    fetched('venv', '\n'.join(REQUIREMENTS), fetch)
    return python


# Our programs by the pom whose jars they are compiled against.
SOURCES = {'client': ('RoundTrip', 'Load', 'Follow', 'Member', 'MessageCheck', 'Pulse', 'Remade', 'ShareWorker',
                      'SignIn', 'Transact'),
           'avro': ('AvroCheck', 'avro/AvroVerdicts'),
           'tools': ('ToolRunner', 'MessageCheck', 'AssignmentCheck', 'SignIn'), 'apps': ('WordCount', 'Translate')}


def pom_of(which):
    return os.path.join(HERE, 'java', which, 'pom.xml')


def java_jars(which):
    """The folder with the jars of java/WHICH/pom.xml."""
    maven = needs('mvn')
    jars = os.path.join(BUILD, 'java', which)

    def fetch():
        shutil.rmtree(jars, ignore_errors=True)
        command([maven, '-B', '-q', '-f', pom_of(which), MAVEN_COPY, '-DincludeScope=runtime',
                 f'-DoutputDirectory={jars}'], FETCH_SECONDS)

    fetched('java-' + which, contents(pom_of(which)), fetch)
    return jars


def java_class_path(which):
    """Jars of java/WHICH/pom.xml and our classes, compiled against them."""
    compiler = needs('javac')
    jars = java_jars(which)
    classes = os.path.join(BUILD, 'java', which + '-classes')

    def compile_sources():
        shutil.rmtree(classes, ignore_errors=True)
        command([compiler, '--release', '25', '-Xlint:all', '-Werror', '-d', classes, '-cp', f'{jars}/*', *paths],
                FETCH_SECONDS)

    paths = [os.path.join(HERE, 'java', source + '.java') for source in SOURCES[which]]
    fetched(f'java-{which}-classes', contents(pom_of(which), *paths), compile_sources)
    return f'{classes}:{jars}/*'


def java(which):
    return [needs('java'), *JAVA_OPTIONS, '-cp', java_class_path(which)]


def jar(which, name):
    found = glob.glob(os.path.join(BUILD, 'java', which, name + '-[0-9]*.jar'))
    if len(found) != 1:
        raise Failure(f'{len(found)} jars {name} in {BUILD}/java/{which}')
    return found[0]


def go_build(folder, stamp, sources):
    """The program of a folder with a module of its own."""
    go = needs('go')
    folder = os.path.join(HERE, folder)
    program = os.path.join(BUILD, stamp)
    environment = dict(os.environ, GOFLAGS='-mod=readonly -buildvcs=false', GOTOOLCHAIN='local')

    def build():
        command([go, 'build', '-o', program, '.'], FETCH_SECONDS, cwd=folder, env=environment)

    version = command([go, 'env', 'GOVERSION'], 60)
    fetched(stamp, version + contents(*(os.path.join(folder, name) for name in ('go.mod', *sources))), build)
    return program


def go_program():
    sources = ('main.go', 'member.go', 'pulse.go', 'server_side.go', 'share.go', 'sign_in.go', 'transact.go')
    return go_build('go', 'go-roundtrip', sources)


def sarama():
    return go_build('sarama', 'go-sarama', ('main.go',))


def find(name):
    """First words of the round-trip program that uses this client."""
    scripts = os.path.join(HERE, 'clients')
    if name == 'kcat':
        needs('kcat', 'kcat')
        return [sys.executable, '-B', os.path.join(scripts, 'use_command.py'), 'kcat']
    if name == 'millrace':
        if not os.access(MILLRACE, os.X_OK):
            raise Skip(f'{MILLRACE} is not built')
        return [sys.executable, '-B', os.path.join(scripts, 'use_command.py'), 'millrace']
    if name == 'librdkafka':
        return [venv_python(), '-B', os.path.join(scripts, 'use_librdkafka.py')]
    if name == 'kafka-python':
        return [venv_python(), '-B', os.path.join(scripts, 'use_kafka_python.py')]
    if name == 'java':
        return java('client') + ['RoundTrip']
    if name == 'go':
        return [go_program()]
    raise Failure(f'there is no client {name}')


def kafkajs():
    """The folder that has the package."""
    npm = needs('npm')
    folder = os.path.join(BUILD, 'js')

    def fetch():
        os.makedirs(folder, exist_ok=True)
        command([npm, 'install', '--silent', '--no-audit', '--no-fund', '--prefix', folder, KAFKAJS], FETCH_SECONDS)

    fetched('js', KAFKAJS, fetch)
    return folder


def member(name):
    """First words of the program that is a member of a group by this client; BOOTSTRAP GROUP TOPIC ASSIGNOR [INSTANCE]
    follow."""
    scripts = os.path.join(HERE, 'clients')
    if name in ('librdkafka', 'kafka_python', 'aiokafka'):
        return [venv_python(), '-B', os.path.join(scripts, f'member_{name}.py')]
    if name == 'kcat':
        needs('kcat', 'kcat')
        return [sys.executable, '-B', os.path.join(scripts, 'member_kcat.py')]
    if name == 'sarama':
        return [sarama()]
    if name == 'java':
        return java('client') + ['Member']
    if name == 'go':
        return [go_program(), 'member']
    return [needs('node'), os.path.join(scripts, 'member_kafkajs.js'), kafkajs()]


def transact(name):
    """First words of the program that writes, reads and copies in transactions: see java/Transact.java."""
    scripts = os.path.join(HERE, 'clients')
    if name in ('librdkafka', 'aiokafka'):
        return [venv_python(), '-B', os.path.join(scripts, f'transact_{name}.py')]
    if name == 'java':
        return java('client') + ['Transact']
    if name == 'go':
        return [go_program(), 'transact']
    return [needs('node'), os.path.join(scripts, 'transact_kafkajs.js'), kafkajs()]


def share_worker(name):
    """First words of the program that runs share consumers: see queue_support.py."""
    if name == 'librdkafka':
        return [venv_python(), '-B', os.path.join(HERE, 'clients', 'share_librdkafka.py')]
    if name == 'java':
        return java('client') + ['ShareWorker']
    return [go_program(), 'share']


class ToolRunner:
    """Kafka's command-line tools, run one after the other in one JVM (java/ToolRunner.java)."""

    def __init__(self, words=None):
        self.process = subprocess.Popen(words or java('tools') + ['ToolRunner'], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE)

    def run(self, tool, *words):
        """(exit code, what it printed)."""
        self.process.stdin.write(('\t'.join((tool, *words)) + '\n').encode())
        self.process.stdin.flush()
        line = self.process.stdout.readline().split()
        if len(line) != 2:
            raise Failure(f'the JVM of the tools ended in {tool} {" ".join(words)}')
        return int(line[0]), self.process.stdout.read(int(line[1])).decode(errors='replace')

    def stop(self):
        self.process.stdin.close()
        try:
            self.process.wait(20)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
