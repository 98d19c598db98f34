"""All that a team runs: a primary site, a standby that mirrors it, one store for both, and the applications."""
import itertools
import time

from cluster import await_equal
from ledger import TIERED, TOPICS
from prometheus import Prometheus
from sites import Site
from stores import Minio
from suite import expect
from workload import Workload, create_topics

# These alerts report a past event and end by themselves, so waiting for their end would hide them.
NEVER_FIRING = {'MillraceQueueJobsDeleted', 'MillraceStoreDamaged', 'MillraceMirrorRecordsLost', 'MillraceDamageFound'}


class Team:
    def __init__(self, suite, chance, programs):
        self.suite, self.chance = suite, chance
        self.workload = Workload(suite.directory)
        self.store = Minio(suite.memory)
        self.primary, self.standby = self.sites = [Site(suite, name, self.store, programs)
                                                   for name in ('primary', 'standby')]
        self.prometheus = None
        self.later_topics = []  # outside the ledger: each has one record, which is its name
        self.accepted_loss = 0  # offsets that mistakes have deleted before they were mirrored
        self.verified = 0  # both sites and the consumers are known to have the records with stamps up to this one

    def start_sites(self):
        self.suite.cleanup.enter_context(self.store)
        self.suite.cleanup.callback(self.workload.kill)
        self.write_links()
        for site in self.sites:
            site.boot()
        for site in self.sites:
            site.await_healthy()
            # The controllers refuse this config until they have marked the store.
            site.run_until_done('topic', 'create', TIERED, '--config=remote.storage.enable=true', '--dry-run')
        self.prometheus = Prometheus(self.suite, self.sites)

    def start(self):
        self.start_sites()
        create_topics(self.primary)
        self.standby.run('mirror', 'add', 'primary', '*')
        self.workload.start(self.primary)
        await_equal('the topics of the standby', self.primary.topics(), self.standby.topics)
        for site, topic in itertools.product(self.sites, set(TOPICS) - {TIERED}):
            site.run('topic', 'set', topic, 'remote.backup.enable=true')

    def write_links(self):
        self.standby.link_to(self.primary)
        self.primary.link_to(self.standby)

    def shuffled(self, items):
        return self.chance.sample(items, len(items))

    def compare(self, site):
        await_equal(f'topics that {site.name} lacks', set(), lambda: self.primary.topics() - site.topics())
        self.workload.compare(site)
        for name in self.later_topics:
            site.run_until_done('consume', name, '--exit', accepts=f'{name}\n'.__eq__)

    def mirror_loss(self):
        return self.prometheus.value('sum(millrace_mirror_lost_records)') or 0

    def accept_mirror_loss(self):
        """From now on the count is checked instead of its alert, which lacks its duration here: a partition is counted
        twice for a moment when its leader changes."""
        self.prometheus.await_quiet_now()
        self.accepted_loss = self.mirror_loss()

    def verify(self):
        """What must hold after every event, without any command that changes something."""
        now = time.monotonic_ns()
        self.workload.progress()
        ended = time.time()
        for site in self.sites:
            site.await_quiet()
            self.compare(site)
        self.standby.run_until_done('mirror', 'status')
        excused = {'MillraceMirrorRecordsLost'} if self.accepted_loss else set()
        expect('false alerts', set(), self.prometheus.ever_fired() & NEVER_FIRING - excused)
        self.prometheus.await_quiet(ended)
        await_equal('records that the mirrors have lost', 0, lambda: max(0, self.mirror_loss() - self.accepted_loss))
        self.verified = now
