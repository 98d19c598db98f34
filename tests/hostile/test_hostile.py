"""The parts of the hostile suite, for pytest: see run.sh."""
import importlib
import os
import shutil

import pytest
from processes import memory_directory
from suite import ROOT

PARTS = {'peers': 'peers', 'wide': 'peers_wide', 'disk': 'full_disk', 'verdicts': 'verdicts',
         'moves': 'moves', 'stop': 'slow_stop', 'silent': 'silent_node',
         'pauses': 'pauses', 'clocks': 'clocks', 'dead': 'dead_disks',
         'lost': 'lost_records', 'dirs': 'log_dirs', 'faults': 'faults', 'power': 'power_cuts',
         'damage': 'damage', 'files': 'operator_files', 'kafka': 'in_kafkas_place', 'plain': 'no_settings'}
# Every share includes these, which guard against faults that only real processes have shown.
ALWAYS = ('stop', 'kafka')
# The steps that make a server exit with an error.
ERROR_EXITS = {
    'disk': ['a controller whose *'],
    'dead': ['a controller whose *', 'a node without any disk *'],
    'lost': ['a copy with the registration *'],
    'damage': ['controller files', 'directory files', 'write-ahead log *', 'whole directory *', 'the only controller']}


@pytest.fixture
def suite(steps, part):
    steps.full = os.environ.get('HOSTILE_SCALE') == 'full'
    steps.error_exits = ERROR_EXITS.get(part, ())
    steps.clusters = []
    steps.directory = os.path.join(os.environ.get('HOSTILE_DIR', os.path.join(ROOT, 'build', 'hostile')), part)
    shutil.rmtree(steps.directory, ignore_errors=True)
    os.makedirs(steps.directory)
    # Peers are about sockets: their cluster lies in memory, if there is enough, so that disks do not interfere.
    steps.memory = memory_directory() or steps.directory
    yield steps
    for cluster in steps.clusters:
        cluster.stop()
    if not os.environ.get('HOSTILE_KEEP'):
        shutil.rmtree(steps.directory, ignore_errors=True)
        shutil.rmtree(steps.memory, ignore_errors=True)


@pytest.mark.parts(*PARTS, always=ALWAYS)
def test_part(suite, part):
    importlib.import_module(PARTS[part]).run(suite)
