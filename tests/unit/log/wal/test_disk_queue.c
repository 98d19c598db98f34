/* The scheduler of a device, against a model of one: a latency, and a bandwidth that serves requests in their order. */
#include "common/base/list.h"
#include "common/env/disk_queue.h"
#include "common/env/env.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define STREAMS_MAX 64
#define LOOPS_MAX 4

struct device {
    uint64_t latency_ns;
    uint64_t bytes_per_us;
    uint64_t now_ns;
    uint64_t busy_until_ns;
    uint64_t longest_queue_ns;
    uint64_t bytes;
    struct disk_queue *queues[LOOPS_MAX];
    size_t count;
    /* Each has an endless backlog. */
    struct stream {
        struct device *device;
        struct disk_queue *queue;
        enum disk_class class;
        struct disk_turn turn;
        struct disk_grant grant;
        uint64_t began_ns;
        uint64_t end_ns; /* UINT64_MAX: it waits, or its request hangs */
        uint64_t bytes;
    } streams[STREAMS_MAX];
};

static void stream_start(struct disk_turn *turn)
{
    struct stream *stream = CONTAINER_OF(turn, struct stream, turn);
    struct device *device = stream->device;
    const uint32_t half = disk_queue_share(stream->queue, stream->class) / 2;
    const uint32_t size = half > DISK_SLICE_MIN ? half : DISK_SLICE_MIN;
    const uint64_t queue_ns = device->busy_until_ns > device->now_ns ? device->busy_until_ns - device->now_ns : 0;

    stream->grant = disk_queue_begin(stream->queue, stream->class, size);
    device->longest_queue_ns = queue_ns > device->longest_queue_ns ? queue_ns : device->longest_queue_ns;
    device->busy_until_ns = device->now_ns + queue_ns + (size * UINT64_C(1000) / device->bytes_per_us);
    stream->began_ns = device->now_ns;
    stream->end_ns = device->busy_until_ns + device->latency_ns;
}

static void stream_enter(struct stream *stream)
{
    stream->end_ns = UINT64_MAX;
    if (disk_queue_admits(stream->queue, stream->class)) {
        stream_start(&stream->turn);
    } else {
        disk_queue_wait(stream->queue, &stream->turn, stream->class);
    }
}

static void add_streams(struct device *device, size_t count, size_t loop, enum disk_class class)
{
    if (device->queues[loop] == NULL) {
        device->queues[loop] = disk_queue_create(device->queues[0]);
    }
    for (size_t i = 0; i < count; i++) {
        struct stream *stream = &device->streams[device->count++];

        *stream = (struct stream){
            .device = device, .queue = device->queues[loop], .class = class, .turn.start = stream_start};
        list_init(&stream->turn.link);
        stream_enter(stream);
    }
}

/* Returns the percentage of the bandwidth that was used. The counters describe only this time. */
static uint64_t run(struct device *device, uint64_t seconds)
{
    const uint64_t end_ns = device->now_ns + (seconds * NS_PER_SECOND);
    struct disk_estimate *estimate = disk_queue_estimate(device->queues[0]);

    estimate->latency_ns = device->latency_ns;
    device->bytes = device->longest_queue_ns = 0;
    for (size_t i = 0; i < device->count; i++) {
        device->streams[i].bytes = 0;
    }
    while (device->now_ns < end_ns) {
        struct stream *next = &device->streams[0];

        for (size_t i = 1; i < device->count; i++) {
            next = device->streams[i].end_ns < next->end_ns ? &device->streams[i] : next;
        }
        assert_true(next->end_ns < UINT64_MAX);
        device->now_ns = next->end_ns > device->now_ns ? next->end_ns : device->now_ns;
        device->bytes += next->grant.bytes;
        next->bytes += next->grant.bytes;
        disk_estimate_note(estimate,
                           (struct disk_sample){.kind = DISK_SAMPLE_BACKLOG,
                                                .writes = 1,
                                                .bytes = next->grant.bytes,
                                                .took_ns = device->now_ns - next->began_ns},
                           device->now_ns);
        disk_queue_end(next->grant);
        stream_enter(next);
    }
    return device->bytes * 100 / (device->bytes_per_us * seconds * 1000000);
}

static void finish(struct device *device)
{
    for (size_t i = 0; i < LOOPS_MAX && device->queues[i] != NULL; i++) {
        disk_queue_destroy(device->queues[i]);
    }
}

static void each_device_is_busy_with_a_short_queue(void **state)
{
    static const struct {
        uint64_t latency_us;
        uint64_t bytes_per_us;
        uint64_t queue_ms;
    } devices[] = {{1000, 60, 8}, {1000, 125, 8}, {1000, 1000, 8}, {50, 3000, 8}, {8000, 150, 30}, {50000, 200, 150}};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(devices); i++) {
        struct device device = {.latency_ns = devices[i].latency_us * 1000, .bytes_per_us = devices[i].bytes_per_us};

        add_streams(&device, 20, 0, DISK_CLASS_COMMIT);
        add_streams(&device, 20, 1, DISK_CLASS_COMMIT);
        (void)run(&device, 20);
        assert_in_range(run(&device, 10), 95, 101);
        assert_in_range(device.longest_queue_ns / NS_PER_MS, 0, devices[i].queue_ms);
        finish(&device);
    }
}

static void the_window_follows_a_device_that_changes(void **state)
{
    struct device device = {.latency_ns = NS_PER_MS, .bytes_per_us = 1000};

    (void)state;
    add_streams(&device, 40, 0, DISK_CLASS_CATCH_UP);
    (void)run(&device, 5);
    device.bytes_per_us = 60; /* it has used up its burst credits */
    (void)run(&device, 15);
    assert_in_range(run(&device, 5), 90, 101);
    assert_in_range(device.longest_queue_ns / NS_PER_MS, 0, 8);
    device.latency_ns = 40 * NS_PER_MS;
    (void)run(&device, 20);
    assert_in_range(run(&device, 10), 70, 101);
    finish(&device);
}

static void commits_get_two_thirds_and_streams_of_a_class_equal_parts(void **state)
{
    struct device device = {.latency_ns = NS_PER_MS, .bytes_per_us = 1000};
    uint64_t committed = 0;

    (void)state;
    add_streams(&device, 4, 0, DISK_CLASS_COMMIT);
    add_streams(&device, 40, 0, DISK_CLASS_CATCH_UP);
    add_streams(&device, 10, 1, DISK_CLASS_CATCH_UP);
    (void)run(&device, 5);
    (void)run(&device, 5);
    for (size_t i = 0; i < 4; i++) {
        committed += device.streams[i].bytes;
    }
    assert_in_range(committed * 100 / device.bytes, 60, 75);
    assert_in_range(device.streams[4].bytes * 100 / device.streams[53].bytes, 50, 200);
    finish(&device);
}

static void a_request_that_hangs_stops_only_its_class_on_its_loop(void **state)
{
    struct device device = {.latency_ns = NS_PER_MS, .bytes_per_us = 60};

    (void)state;
    add_streams(&device, 1, 0, DISK_CLASS_COMPACTION);
    device.streams[0].end_ns = UINT64_MAX;
    add_streams(&device, 3, 0, DISK_CLASS_COMMIT);
    add_streams(&device, 3, 1, DISK_CLASS_COMPACTION);
    assert_in_range(run(&device, 5), 90, 101);
    for (size_t i = 1; i < device.count; i++) {
        assert_true(device.streams[i].bytes > 0);
    }
    finish(&device);
}

static void a_class_is_alone_without_light_writers_and_other_classes(void **state)
{
    struct disk_queue *first = disk_queue_create(NULL);
    struct disk_queue *second = disk_queue_create(first);
    uint64_t now_ns = 100 * NS_PER_SECOND;
    const struct disk_grant grant = disk_queue_begin(first, DISK_CLASS_COMMIT, 1 << 20);

    (void)state;
    assert_false(disk_queue_is_empty(second));
    assert_false(disk_queue_is_shared(second, DISK_CLASS_COMMIT, now_ns));
    assert_true(disk_queue_is_shared(second, DISK_CLASS_CATCH_UP, now_ns));
    disk_queue_end(grant);
    assert_true(disk_queue_is_empty(second));
    disk_queue_note_light_write(first, now_ns); /* the beginning of a flood looks like this */
    assert_true(disk_queue_is_shared(second, DISK_CLASS_COMMIT, now_ns + (50 * NS_PER_MS)));
    assert_false(disk_queue_is_shared(second, DISK_CLASS_COMMIT, now_ns + (200 * NS_PER_MS)));
    for (int i = 0; i < 10; i++) {
        now_ns += NS_PER_SECOND;
        disk_queue_note_light_write(first, now_ns);
        assert_true(disk_queue_is_shared(second, DISK_CLASS_COMMIT, now_ns + NS_PER_SECOND));
    }
    disk_queue_destroy(first);
    assert_false(disk_queue_is_shared(second, DISK_CLASS_COMMIT, now_ns + (3 * NS_PER_SECOND)));
    disk_queue_destroy(second);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_device_is_busy_with_a_short_queue),
        cmocka_unit_test(the_window_follows_a_device_that_changes),
        cmocka_unit_test(commits_get_two_thirds_and_streams_of_a_class_equal_parts),
        cmocka_unit_test(a_request_that_hangs_stops_only_its_class_on_its_loop),
        cmocka_unit_test(a_class_is_alone_without_light_writers_and_other_classes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
