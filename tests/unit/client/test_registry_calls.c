/* Which nodes a request to the registry tries, and what it reports if none serves it. */
#include "common/client/registry_calls.h"
#include "wire/describe_cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* How a node behaves, unless it responds with an HTTP status. */
enum { DOWN, SILENT, OFF };

struct script {
    int32_t nodes[4]; /* a node's id is its behaviour */
    bool stops_if_off;
    /* What is expected. */
    bool repeated;
    enum status status;
    int calls;
};

struct fake_nodes {
    struct describe_cluster_response_registry result;
    struct describe_cluster_response response;
    int calls;
};

static void respond(void *context, struct kafka_call *call, size_t count UNUSED)
{
    struct fake_nodes *fake = context;
    const int32_t behaviour = call->route.id;

    fake->calls++;
    fake->result.status = (int16_t)behaviour;
    fake->result.body = bytes_of_string(STRING("{\"message\":\"why\"}"));
    fake->response.registry = &fake->result;
    fake->response.registry_count = behaviour != OFF;
    call->sent = behaviour != DOWN;
    call->status = behaviour >= OFF ? STATUS_OK : STATUS_TIMEOUT;
    call->response = behaviour >= OFF ? &fake->response : NULL;
}

static void a_request_goes_on_until_a_node_serves_it(void **state UNUSED)
{
    static const struct script scripts[] = {
        {{DOWN, OFF, 503, 200}, false, true, STATUS_OK, 4},
        {{DOWN, OFF, 404, 200}, false, false, STATUS_OK, 3},
        {{SILENT, 200, 200, 200}, true, true, STATUS_OK, 2},
        {{503, OFF, 200, 200}, true, true, STATUS_OK, 3},
        {{OFF, 503, OFF, DOWN}, false, true, STATUS_UNREACHABLE, 4},
        {{DOWN, DOWN, DOWN, DOWN}, false, false, STATUS_UNREACHABLE, 4},
        {{OFF, DOWN, OFF, OFF}, false, false, STATUS_UNSUPPORTED, 4},
        {{OFF, 200, 200, 200}, true, false, STATUS_UNSUPPORTED, 1},
    };
    const struct registry_question question = {.method = "GET", .target = STRING("/subjects")};
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    for (const struct script *script = scripts; script < scripts + ARRAY_COUNT(scripts); script++) {
        struct fake_nodes fake = {.calls = 0};
        struct registry_client client = {.runner = {.call = respond, .context = &fake},
                                         .nodes = script->nodes,
                                         .node_count = ARRAY_COUNT(script->nodes),
                                         .stops_if_off = script->stops_if_off};
        const struct registry_reply reply = registry_client_ask(&client, question, &arena);

        assert_int_equal(reply.status, script->status);
        assert_int_equal(reply.repeated, script->repeated);
        assert_int_equal(fake.calls, script->calls);
        if (reply.status == STATUS_OK) {
            assert_int_equal(registry_client_ask(&client, question, &arena).http_status, reply.http_status);
            assert_int_equal(fake.calls, script->calls + 1);
        }
    }
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_request_goes_on_until_a_node_serves_it)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
