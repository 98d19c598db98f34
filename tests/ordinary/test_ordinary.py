"""Chooses the events and runs them: see run.sh."""
import concurrent.futures
import contextlib
import os
import random
import shutil
import tempfile

import events
import pytest
import rule_tests
import soak
import troubles
from machines import can_change_boot_id
from processes import BIN, Server, memory_directory
from suite import ROOT, Skip
from team import Team
from upgrade import previous_release


class Suite:
    """Logs and configuration files are in `directory`, which stays after a failure. Data is in `memory`."""

    def __init__(self, steps, cleanup):
        self.steps, self.test = steps, steps.test
        self.cleanup = cleanup
        self.clusters = []
        os.makedirs(os.path.join(ROOT, 'build'), exist_ok=True)
        self.directory = tempfile.mkdtemp(prefix='ordinary-', dir=os.path.join(ROOT, 'build'))
        self.memory = memory_directory() or tempfile.mkdtemp(dir=self.directory)
        cleanup.callback(shutil.rmtree, self.memory, ignore_errors=True)
        self.programs = BIN  # with which the sites begin
        self.team = None

    def find_previous_release(self):
        self.programs = os.environ.get('ORDINARY_PREVIOUS') or os.path.dirname(previous_release())

    def set_up(self, chance):
        self.team = Team(self, chance, self.programs)
        self.team.start()
        self.team.verify()

    def name_limits(self):
        def skip(reason):
            raise Skip(reason)

        if reason := self.team.primary.machines[0].why_no_disk:
            self.test('power cuts drop unsynced data', skip, reason)
        if not can_change_boot_id():
            self.test('reboots change the boot id', skip, 'no mount namespace can be created')

    def run_event(self, event):
        if self.steps.failed:
            raise Skip('an earlier step has failed')
        self.team.primary.prefer_leaders()  # so that the event hits a leader, whichever node it chooses
        event(self.team)
        self.team.verify()

    def run_all(self, chance, names, soak_minutes):
        chosen = [events.BY_NAME[name] for name in names] if names or soak_minutes else events.year(chance)
        if events.upgrade in chosen and not self.test('the previous release', self.find_previous_release):
            chosen.remove(events.upgrade)
        if not self.test('set-up', self.set_up, chance):
            return
        self.name_limits()
        for event in chosen:
            self.test(event.__name__, self.run_event, event)
        if soak_minutes:
            self.test('memory levels off', soak.memory_levels_off, self.team, soak_minutes)

    def provoke(self, trouble):
        if self.steps.failed:
            raise Skip('an earlier step has failed')
        self.team.prometheus.await_quiet_now()
        trouble(self.team)

    def run_troubles(self, chance, names):
        names = names or [*rule_tests.BY_NAME, *troubles.BY_NAME]
        for name in filter(rule_tests.BY_NAME.get, names):
            self.test(name, rule_tests.BY_NAME[name])
        if not (names := list(filter(troubles.BY_NAME.get, names))):
            return
        self.team = Team(self, chance, self.programs)
        if not self.test('set-up', self.team.start_sites):
            return
        for name in names:
            self.test(name, self.provoke, troubles.BY_NAME[name])

    def shut_down(self):
        """Removing a machine kills its servers, which would hide a crash at their exit."""
        if self.team:
            self.team.workload.kill()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(Server.stop, [node for site in self.clusters for node in site.nodes]))
            list(pool.map(Server.stop, [server for site in self.clusters for server in site.controller_servers]))

    def print_last_warnings(self):
        lines = sorted(f'{line[:250]} site={site.name}' for site in self.clusters for server in site.servers
                       if server.process for line in server.lines() if ' level=info ' not in line)
        print(*lines[-10:], sep='\n')


@pytest.fixture
def part(pytestconfig):
    return 'ordinary' if pytestconfig.option.alerts is None else 'alerts'


@pytest.fixture
def suite(steps):
    with contextlib.ExitStack() as cleanup:
        suite = Suite(steps, cleanup)
        yield suite
        if steps.failed:
            suite.print_last_warnings()
            return
        suite.shut_down()
    shutil.rmtree(suite.directory)


def test_events(suite, part, pytestconfig):
    options = pytestconfig.option
    names = [name.removeprefix(f'{part}/') for name in options.events + (options.alerts or [])]
    if unknown := set(names) - set(troubles.BY_NAME | rule_tests.BY_NAME if part == 'alerts' else events.BY_NAME):
        pytest.fail(f'there is no event {min(unknown)}; see --list', pytrace=False)
    seed = int(os.environ.get('ORDINARY_SEED', random.randrange(1 << 32)))
    print(f'seed {seed}', flush=True)
    suite.steps.hints.append(f'seed {seed}; the files are in {suite.directory}')
    if part == 'alerts':
        suite.run_troubles(random.Random(seed), names)
    else:
        suite.run_all(random.Random(seed), names, options.soak)
