"""Chooses the events and runs them: see run.sh."""
import argparse
import contextlib
import os
import random
import shutil
import signal
import sys
import tempfile

import events
import soak
import suite as conformance
import troubles
from hostile import memory_directory
from machines import can_change_boot_id
from processes import BIN
from suite import ROOT, Skip
from team import Team
from upgrade import previous_release


class Suite(conformance.Suite):
    """Logs and configuration files are in `directory`, which stays after a failure. Data is in `memory`."""

    def __init__(self, cleanup):
        super().__init__(full=False)
        self.part = 'ordinary'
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
        if self.failed:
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
        if self.failed:
            raise Skip('an earlier step has failed')
        for site in self.team.sites:
            site.prometheus.await_quiet_now()
        trouble(self.team)

    def run_troubles(self, chance, names):
        self.part = 'alerts'
        self.team = Team(self, chance, self.programs)
        self.test('set-up', self.team.start_sites)
        for name in names or troubles.BY_NAME:
            self.test(name, self.provoke, troubles.BY_NAME[name])

    def print_last_warnings(self):
        lines = sorted(f'{line[:250]} site={site.name}' for site in self.clusters for server in site.servers
                       if server.process for line in server.lines() if ' level=info ' not in line)
        print(*lines[-10:], sep='\n')


def main():
    parser = argparse.ArgumentParser('run.sh')
    parser.add_argument('events', nargs='*')
    parser.add_argument('--list', action='store_true')
    parser.add_argument('--soak', type=int)
    parser.add_argument('--alerts', action='store_true')
    arguments = parser.parse_args()
    if arguments.list:
        print(*(f'{name:20}{event.__doc__.splitlines()[0]}' for name, event in events.BY_NAME.items()), sep='\n')
        return 0
    if unknown := set(arguments.events) - set((troubles if arguments.alerts else events).BY_NAME):
        parser.error(f'there is no event {min(unknown)}; see --list')
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    seed = int(os.environ.get('ORDINARY_SEED', random.randrange(1 << 32)))
    print(f'seed {seed}', flush=True)
    with contextlib.ExitStack() as cleanup:
        suite = Suite(cleanup)
        try:
            if arguments.alerts:
                suite.run_troubles(random.Random(seed), arguments.events)
            else:
                suite.run_all(random.Random(seed), arguments.events, arguments.soak)
        except KeyboardInterrupt:
            print('stopped from outside')
            suite.failed += 1
        if suite.failed:
            suite.print_last_warnings()
    suite.repeat_failures()
    if suite.failed:
        print(f'seed {seed}; the logs are in {suite.directory}')
    else:
        shutil.rmtree(suite.directory)
    print(f'{suite.passed} passed, {suite.failed} failed, {suite.skipped} skipped')
    return 1 if suite.failed or not suite.passed else 0


if __name__ == '__main__':
    sys.exit(main())
