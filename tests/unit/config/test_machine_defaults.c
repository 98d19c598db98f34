/* The defaults that follow the machine's name and memory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/config/node_config.h"

#define MIB(count) ((uint64_t)(count) << 20)

/* A node's config. `setting` may be NULL. NULL: it is refused. */
static struct config *read_node(struct machine_facts machine, const char *setting)
{
    const char *settings[] = {"node.id=1", "controller.quorum.voters=1@localhost:9093", setting};
    const struct config_inputs inputs = {
        .settings = settings, .setting_count = setting != NULL ? 3 : 2, .machine = machine};
    struct config_problem problem;
    struct config *config;

    return config_read(node_config_schema(), &inputs, &config, &problem) == STATUS_OK ? config : NULL;
}

static void assert_bounds(uint64_t memory, uint64_t queued, uint64_t frame, uint64_t dedupe, uint64_t fetched)
{
    struct config *config = read_node((struct machine_facts){.memory_limit = memory}, NULL);

    assert_int_equal(config_int64(config, "queued.max.request.bytes"), queued);
    assert_int_equal(config_int64(config, "socket.request.max.bytes"), frame);
    assert_int_equal(config_int64(config, "log.cleaner.dedupe.buffer.size"), dedupe);
    assert_int_equal(config_int64(config, "replica.fetch.response.max.bytes"), fetched);
    assert_false(config_is_given(config, "queued.max.request.bytes"));
    config_destroy(config);
}

static void little_memory_lowers_the_defaults(void **state UNUSED)
{
    assert_bounds(MIB(256), MIB(32), MIB(64), MIB(16), MIB(4));
    assert_bounds(MIB(1024), MIB(128), MIB(100), MIB(64), MIB(10));
    assert_bounds(1, MIB(2), MIB(2), MIB(2), MIB(2));
}

static void ample_or_unknown_memory_keeps_the_defaults(void **state UNUSED)
{
    assert_bounds(MIB(4096), MIB(256), MIB(100), MIB(256), MIB(10));
    assert_bounds(UINT64_MAX, MIB(256), MIB(100), MIB(256), MIB(10));
    assert_bounds(0, MIB(256), MIB(100), MIB(256), MIB(10));
}

static void a_given_bound_is_kept(void **state UNUSED)
{
    struct config *config =
        read_node((struct machine_facts){.memory_limit = MIB(256)}, "queued.max.request.bytes=268435456");

    assert_int_equal(config_int64(config, "queued.max.request.bytes"), MIB(256));
    config_destroy(config);
}

static void a_small_container_on_a_large_machine_runs_few_loops(void **state UNUSED)
{
    assert_int_equal(machine_default_loops(MIB(256), 64), 4);
    assert_int_equal(machine_default_loops(MIB(32), 64), 1);
    assert_int_equal(machine_default_loops(MIB(16384), 8), 8);
    assert_int_equal(machine_default_loops(0, 8), 8);
}

static void the_machine_is_the_host_unless_it_is_named(void **state UNUSED)
{
    struct config *host = read_node((struct machine_facts){.host_name = "pod-0"}, NULL);
    struct config *named = read_node((struct machine_facts){.host_name = "pod-0"}, "machine.name=ip-10-0-1-7.internal");
    struct config *odd = read_node((struct machine_facts){.host_name = "(none)"}, NULL);

    assert_string_equal(config_string(host, MACHINE_NAME_KEY), "pod-0");
    assert_string_equal(config_string(named, MACHINE_NAME_KEY), "ip-10-0-1-7.internal");
    assert_null(config_string(odd, MACHINE_NAME_KEY));
    assert_null(read_node((struct machine_facts){0}, "machine.name=two words"));
    config_destroy(host);
    config_destroy(named);
    config_destroy(odd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(little_memory_lowers_the_defaults),
        cmocka_unit_test(ample_or_unknown_memory_keeps_the_defaults),
        cmocka_unit_test(a_given_bound_is_kept),
        cmocka_unit_test(a_small_container_on_a_large_machine_runs_few_loops),
        cmocka_unit_test(the_machine_is_the_host_unless_it_is_named),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
