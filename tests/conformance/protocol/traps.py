"""What others fell into, each a test with its name. The tests speak the protocol themselves (wire.py, batch.py)."""
import trap_answers
import trap_fetch
import trap_produce
import trap_protocol
import trap_topics


def run(suite):
    suite.cluster.start()
    for module in (trap_protocol, trap_topics, trap_answers, trap_produce, trap_fetch):
        for test in module.TESTS:
            suite.test(test.__name__, test, suite)
