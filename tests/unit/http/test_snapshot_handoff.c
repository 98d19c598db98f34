/* Facts from a loop on another thread: asked for and given, late, and not at all. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/http/snapshot_handoff.h"
#include "common/runtime/runtime.h"

#include <unistd.h>

struct teller {
    struct handoff handoff;
    struct env_timer timer;
    struct env_message stop;
    uint64_t delay_ns;
    uint32_t told;
};

static void tell(void *context)
{
    struct teller *teller = context;

    teller->told++;
    handoff_give(&teller->handoff);
}

static void gather(struct handoff *handoff)
{
    struct teller *teller = CONTAINER_OF(handoff, struct teller, handoff);

    env_timer_init(&teller->timer, tell, teller);
    env_timer_start(handoff->env, &teller->timer, teller->delay_ns);
}

static void stop(struct env_message *message)
{
    env_stop(CONTAINER_OF(message, struct teller, stop)->handoff.env);
}

struct fixture {
    struct runtime_workers *workers;
    struct runtime_loop *loop;
    struct handoffs handoffs;
    struct teller teller;
};

static void begin(struct fixture *fixture, uint64_t delay_ns)
{
    fixture->workers = runtime_workers_create(NULL);
    fixture->loop = runtime_loop_create(&(struct runtime_options){.workers = fixture->workers});
    fixture->teller = (struct teller){.handoff = {.env = runtime_loop_env(fixture->loop), .gather = gather},
                                      .stop.deliver = stop,
                                      .delay_ns = delay_ns};
    handoffs_init(&fixture->handoffs);
    handoffs_add(&fixture->handoffs, &fixture->teller.handoff);
}

static void end(struct fixture *fixture)
{
    runtime_loop_destroy(fixture->loop);
    runtime_workers_destroy(fixture->workers);
    handoffs_deinit(&fixture->handoffs);
}

static void what_is_asked_for_is_given_each_time(void **state)
{
    struct fixture fixture;

    (void)state;
    begin(&fixture, 0);
    assert_int_equal(runtime_thread_start(fixture.loop), STATUS_OK);
    for (uint32_t i = 1; i <= 200; i++) {
        handoffs_request(&fixture.handoffs, 60 * NS_PER_SECOND);
        assert_true(handoff_take(&fixture.teller.handoff));
        assert_false(handoff_take(&fixture.teller.handoff));
        assert_int_equal(fixture.teller.told, i);
        assert_int_equal(handoffs_stale_ns(&fixture.handoffs), 0);
    }
    env_post(fixture.teller.handoff.env, &fixture.teller.stop);
    runtime_thread_join(fixture.loop);
    end(&fixture);
}

/* The loop begins to work only after both questions were given up. */
static void who_is_late_is_not_asked_twice(void **state)
{
    struct fixture fixture;

    (void)state;
    begin(&fixture, 0);
    for (int i = 0; i < 2; i++) {
        handoffs_request(&fixture.handoffs, NS_PER_MS);
        assert_false(handoff_take(&fixture.teller.handoff));
        assert_true(handoff_pending_ns(&fixture.teller.handoff) > 0);
        assert_true(handoffs_stale_ns(&fixture.handoffs) >= NS_PER_MS);
    }
    handoffs_cancel(&fixture.handoffs);
    handoffs_request(&fixture.handoffs, 3600 * NS_PER_SECOND);
    assert_int_equal(runtime_thread_start(fixture.loop), STATUS_OK);
    while (!handoff_take(&fixture.teller.handoff)) {
        usleep(1000);
    }
    assert_int_equal(handoff_pending_ns(&fixture.teller.handoff), 0);
    env_post(fixture.teller.handoff.env, &fixture.teller.stop);
    runtime_thread_join(fixture.loop);
    assert_int_equal(fixture.teller.told, 1);
    end(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_asked_for_is_given_each_time),
        cmocka_unit_test(who_is_late_is_not_asked_twice),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
