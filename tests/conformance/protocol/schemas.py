"""Our message schemas against the definitions in Kafka's jars, and our encoded samples through Kafka's own classes."""
import os
import sys

import clients
from suite import HERE, ROOT, Skip, command, expect_in

COMPARE_SECONDS = 120
SAMPLES = os.environ.get('WIRE_SAMPLES')
SAMPLE_FOLDERS = ('debug', 'clang', 'release')


def compare():
    clients.java_class_path('client')
    clients.java_class_path('tools')
    output = command([sys.executable, '-B', os.path.join(HERE, 'protocol', 'schema_compare.py'), '--jar',
                      clients.jar('client', 'kafka-clients'), '--metadata-jar', clients.jar('tools', 'kafka-metadata'),
                      '--group-jar', clients.jar('tools', 'kafka-group-coordinator'),
                      '--transaction-jar', clients.jar('tools', 'kafka-transaction-coordinator'),
                      '--share-jar', clients.jar('tools', 'kafka-share-coordinator')],
                     COMPARE_SECONDS)
    expect_in('the end of the comparison', ' 0 differ', output)


def built(name):
    candidates = [os.path.join(ROOT, 'build', folder, 'bin', name) for folder in SAMPLE_FOLDERS]
    program = next((path for path in candidates if os.access(path, os.X_OK)), None)
    if program is None:
        raise Skip(f'{name} is not built: {" or ".join(candidates)}')
    return program


def samples():
    """The program that prints them, from any build folder that has it: it comes with the tests."""
    program = SAMPLES or built('wire_samples')
    # Kafka has no classes for the structures of events, mirroring, tiered storage and the baselines of groups.
    lines = [line for line in command([program], COMPARE_SECONDS).splitlines(keepends=True)
             if not line.startswith(('ClusterEvent', 'Mirror', 'ServerSetup', 'Setup', 'Tier', 'TopicBaseline'))]
    protocol = [line for line in lines if line.split(' ', 1)[0].endswith(('Request', 'Response'))]
    # Requests and responses through the newest client; records of the metadata log are in a jar of 4.3.1.
    for which, part in (('client', protocol), ('tools', sorted(set(lines) - set(protocol)))):
        output = command([*clients.java(which), 'MessageCheck'], COMPARE_SECONDS, input=''.join(part))
        print(f'    {which}: {output.strip()}')


def assignments():
    """Consumer groups of several sizes, whose members come, go and change their minds."""
    program = built('assignment_samples')
    output = command([*clients.java('tools'), 'AssignmentCheck'], COMPARE_SECONDS,
                     input=command([program], COMPARE_SECONDS))
    print(f'    {output.strip()}')


def run(suite):
    suite.test('definitions in the jars', compare)
    suite.test('samples through Kafka\'s classes', samples)
    suite.test('partitions dealt out as by Kafka', assignments)
