/* How much the kernel queues for a peer that does not read. */
#include "tests/unit/runtime/ends.h"

#include "common/runtime/stream.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>

static void expect_bounded_queue(struct world *world, struct send_part part)
{
    struct pair pair;
    int unsent;

    pair_open(&pair, world, 10);
    const struct tcp_stream *server = tcp_stream_of(pair.server.stream);
    struct message *message = message_create(&pair.server, 1);

    pair.client.space_max = 0;
    message->parts[0] = part;
    stream_send(pair.server.stream, &message->send);
    while (!server->waiting) {
        world_run_for(world, NS_PER_MS);
    }
    assert_int_equal(ioctl(server->descriptor, SIOCOUTQNSD, &unsent), 0);
    assert_in_range(unsent, 0, 1024 * 1024);
    pair_close(&pair, world);
}

static void at_most_a_mebibyte_is_queued(void **state)
{
    struct world *world = *state;
    const size_t size = (size_t)16 * 1024 * 1024;
    uint8_t *data = pattern_allocate(size);
    struct file *file = temporary_file(world, data, size);

    expect_bounded_queue(world, (struct send_part){.file = file, .size = size});
    expect_bounded_queue(world, (struct send_part){.data = data, .size = size});
    file_unref(file);
    memory_free(data);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(at_most_a_mebibyte_is_queued, world_open, world_close),
        cmocka_unit_test_setup_teardown(at_most_a_mebibyte_is_queued, world_open_secured, world_close_secured),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
