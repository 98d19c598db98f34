/* Broadcasts over the loops of a node: in order, and alone where one asks for it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "storage-node/server/shard/broadcast.h"
#include "storage-node/server/shard/service.h"
#include "tests/unit/rpc/world.h"

#define VISITS_MAX 16

struct fixture {
    struct world world;
    struct service service;
    /* Who came to the second loop, in order. */
    size_t seen[VISITS_MAX];
    size_t seen_count;
    size_t finished;
};

/* One that takes its time on the second loop until the test ends it, or none. */
struct visitor {
    struct fixture *fixture;
    size_t number;
    bool slow;
    struct broadcast *broadcast;
};

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    world_init(&fixture->world);
    fixture->service.shard_count = WORLD_LOOPS;
    fixture->service.shards = memory_alloc_zero(WORLD_LOOPS, sizeof(*fixture->service.shards));
    for (uint32_t i = 0; i < WORLD_LOOPS; i++) {
        fixture->service.shards[i].env = world_env(&fixture->world, i);
        fixture->service.shards[i].index = i;
    }
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    memory_free(fixture->service.shards);
    world_deinit(&fixture->world);
    memory_free(fixture);
    return 0;
}

static void visit(struct shard *shard, struct broadcast *broadcast)
{
    struct visitor *visitor = broadcast->context;
    struct fixture *fixture = visitor->fixture;

    if (shard->index == 1) {
        assert_true(fixture->seen_count < VISITS_MAX);
        fixture->seen[fixture->seen_count++] = visitor->number;
        if (visitor->slow) {
            visitor->broadcast = broadcast;
            broadcast_block_later(shard, broadcast);
            return;
        }
    }
    broadcast_done(shard, broadcast);
}

static void finish(struct broadcast *broadcast)
{
    struct visitor *visitor = broadcast->context;

    visitor->fixture->finished++;
    broadcast_destroy(broadcast);
}

static void begin(struct fixture *fixture, struct visitor *visitor, size_t number, bool slow)
{
    *visitor = (struct visitor){.fixture = fixture, .number = number, .slow = slow};
    shard_broadcast(&fixture->service, visit, finish, visitor);
}

static void end(struct fixture *fixture, struct visitor *visitor)
{
    broadcast_done(&fixture->service.shards[1], visitor->broadcast);
    world_run(&fixture->world);
}

static void later_broadcasts_wait_for_one_that_holds_them(void **state)
{
    struct fixture *fixture = *state;
    struct visitor visitors[6];

    for (size_t i = 0; i < 5; i++) {
        begin(fixture, &visitors[i], i, i == 1 || i == 3);
    }
    world_run(&fixture->world);
    assert_int_equal(fixture->seen_count, 2);
    assert_int_equal(fixture->finished, 1);
    end(fixture, &visitors[1]);
    assert_int_equal(fixture->seen_count, 4);
    assert_int_equal(fixture->finished, 3);
    begin(fixture, &visitors[5], 5, false);
    world_run(&fixture->world);
    assert_int_equal(fixture->seen_count, 4);
    end(fixture, &visitors[3]);
    assert_int_equal(fixture->finished, 6);
    for (size_t i = 0; i < 6; i++) {
        assert_int_equal(fixture->seen[i], i);
    }
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(later_broadcasts_wait_for_one_that_holds_them, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
