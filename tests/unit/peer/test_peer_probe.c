/* When a node to which a probe is still connecting counts as silent. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage-node/peer/peer_probe.h"
#include "tests/unit/fixtures/images.h"
#include "tests/unit/rpc/world.h"

static void accept_silently(struct world *world, struct fake_stream *stream)
{
    (void)world;
    (void)stream;
}

static void a_step_of_connecting_restarts_the_silence(void **state)
{
    const _Atomic uint64_t heard_ns = UINT64_MAX;
    const struct peer_settings network = {0};
    struct image_maker maker;
    struct world world;
    int polls = 0;

    (void)state;
    world_init(&world);
    image_maker_init(&maker);
    maker_add_broker(&maker, 1, "own", false);
    maker_add_broker(&maker, 2, "distant", false);
    maker_apply(&maker);
    const struct peer_probes_options options = {.env = world_env(&world, 0), .node_id = 1, .network = &network,
                                                .image = &maker.image, .controller_heard_ns = &heard_ns,
                                                .timeout_ns = 10 * PEER_PROBE_POLL_NS};
    struct peer_probes *probes = peer_probes_create(&options);

    for (; polls < 100 && !peer_probes_ask(probes, 2); polls++) {
        world.on_connect = polls >= 6 ? accept_silently : NULL;
        world_sleep(&world, PEER_PROBE_POLL_NS);
    }
    assert_int_equal(polls, 6 + 10);
    peer_probes_stop(probes);
    world_run(&world);
    peer_probes_destroy(probes);
    image_maker_deinit(&maker);
    world_deinit(&world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_step_of_connecting_restarts_the_silence)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
