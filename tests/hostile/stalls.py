"""Observes when a server, or the test itself, did not run although it should have. A test that cannot avoid a real
timeout uses this to tell a stall of the machine from a fault of the server."""
import threading
import time

import wire
from cluster import wait_until
from suite import HANG_SECONDS, Failure

PROBE_SECONDS = 0.1
STALL_SECONDS = 0.5  # half of the shortest timeout, controller.quorum.election.timeout.ms


class Probe(threading.Thread):
    """Sends ApiVersions to one server again and again, and measures the time from each response to the next."""

    def __init__(self, server):
        super().__init__(daemon=True)
        self.server = server
        self.frozen_seconds = 0.0  # for how long the test has frozen the server in all; added before it continues
        self.probed_at = time.monotonic()
        self.stalled_at = float('-inf')  # the end of the latest stall
        self.ending = False

    def run(self):
        excused = 0.0
        while not self.ending:
            try:
                with wire.Connection(self.server.address) as connection:
                    connection.ask('ApiVersions', 0)
            except (OSError, wire.Closed, Failure):
                pass  # a server that has ended is not a stall
            now, frozen = time.monotonic(), self.frozen_seconds
            if now - self.probed_at - (frozen - excused) > STALL_SECONDS:
                self.stalled_at = now
            self.probed_at, excused = now, frozen
            time.sleep(PROBE_SECONDS)


class Stalls:
    def __init__(self, servers):
        self.probes = {server: Probe(server) for server in servers}
        for probe in self.probes.values():
            probe.start()

    def excuse(self, server, seconds):
        self.probes[server].frozen_seconds += seconds

    def since(self, begin):
        """Whether there was a stall after this time. No server may be frozen now."""
        now = time.monotonic()
        probes = self.probes.values()
        wait_until('all servers to respond', HANG_SECONDS, lambda: all(probe.probed_at > now for probe in probes))
        return any(probe.stalled_at > begin for probe in probes)

    def stop(self):
        for probe in self.probes.values():
            probe.ending = True
