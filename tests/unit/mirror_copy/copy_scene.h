/* A mirror partition with a scripted source and controller, for test_copy_rules.c. */
#ifndef TESTS_COPY_SCENE_H
#define TESTS_COPY_SCENE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/batch/batch_builder.h"
#include "common/wire/error.h"
#include "storage-node/mirror/copy/copy_rules.h"

#define OWN_EPOCH 1005
#define RETENTION_MS 60000
#define MAGIC_POSITION 16

struct scene {
    struct copy_rules rules;
    struct copy_config config;
    struct copy_log log;
    struct copy_time time;
    struct buffer records;         /* of the next response */
    struct copy_response response; /* the next, apart from its position and records */
    struct batch_header last;      /* the last batch that was appended */
    int appended;                  /* by the last response */
};

static void reset_response(struct scene *scene)
{
    buffer_clear(&scene->records);
    scene->response = (struct copy_response){.diverging_end = -1};
}

static void elect(struct scene *scene)
{
    copy_rules_init(&scene->rules);
    copy_rules_configure(&scene->rules, &scene->config);
    copy_rules_interrupt(&scene->rules, scene->time);
}

static int setup(void **state)
{
    struct scene *scene = memory_alloc_zero(1, sizeof(*scene));

    scene->config = (struct copy_config){
        .state = MIRROR_COPYING, .generation = 1, .source_id = {{7}}, .from_ms = -1, .cut_epoch = -1};
    mirror_partition_init(&scene->config.partition);
    scene->log = (struct copy_log){.leader_epoch = OWN_EPOCH,
                                   .last_epoch = -1,
                                   .blank = true,
                                   .delete_retention_ms = RETENTION_MS,
                                   .batch_bytes_max = 1000};
    scene->time = (struct copy_time){.now_ns = NS_PER_SECOND, .wall_ms = 1000000};
    buffer_init(&scene->records);
    reset_response(scene);
    elect(scene);
    *state = scene;
    return 0;
}

static int teardown(void **state)
{
    struct scene *scene = *state;

    buffer_deinit(&scene->records);
    memory_free(scene);
    return 0;
}

static void pass_ms(struct scene *scene, int64_t ms)
{
    scene->time.now_ns += (uint64_t)ms * NS_PER_MS;
    scene->time.wall_ms += ms;
}

/* Adds a batch with the offsets from `base` up to `end` to the next response. */
static void add_batch(struct scene *scene, int64_t base, int64_t end, int32_t epoch, int64_t timestamp)
{
    const struct record_draft draft = {.timestamp = timestamp};
    struct batch_options options = batch_options_default();
    struct batch_builder builder;

    options.base_offset = base;
    options.partition_leader_epoch = epoch;
    batch_builder_init(&builder, &options);
    for (int64_t offset = base; offset < end; offset++) {
        assert_int_equal(batch_builder_append(&builder, &draft), STATUS_OK);
    }
    const struct space batch = batch_builder_finish(&builder);

    buffer_append(&scene->records, batch.data, batch.size);
    batch_builder_deinit(&builder);
}

static struct copy_plan plan(struct scene *scene)
{
    struct copy_plan next = copy_rules_plan(&scene->rules, &scene->log, scene->time);

    if (next.action == COPY_READ_LAST) {
        copy_rules_last_batch(&scene->rules, &scene->last);
        next = copy_rules_plan(&scene->rules, &scene->log, scene->time);
    }
    return next;
}

/* Responds to the planned fetch, and commits what is appended. */
static bool respond(struct scene *scene, int64_t high_watermark)
{
    const struct copy_plan next = plan(scene);
    struct copy_response *response = &scene->response;
    struct space batch;

    assert_int_equal(next.action, COPY_FETCH);
    response->offset = next.offset;
    response->epoch = next.epoch;
    response->asked = scene->time;
    response->high_watermark = high_watermark;
    response->records = (struct space){scene->records.data, scene->records.size};
    const bool taken = copy_rules_response(&scene->rules, &scene->log, scene->time, response);

    scene->appended = 0;
    while (taken && copy_rules_next_batch(&scene->rules, &scene->log, scene->time, response, &batch)) {
        const struct batch_limits limits = batch_limits_none(BATCH_FROM_LOG);

        assert_int_equal(batch_validate(bytes_of(batch.data, batch.size), &limits, &scene->last), BATCH_ERROR_NONE);
        scene->log.blank = false;
        scene->appended++;
    }
    scene->log.high_watermark = scene->log.end;
    reset_response(scene);
    return taken;
}

/* Stores the change that the rules want, as the controllers would, and returns its operation; 0: there is none. */
static int store(struct scene *scene)
{
    struct mirror_partition *stored = &scene->config.partition;
    struct mirror_change change;

    (void)plan(scene);
    mirror_change_init(&change);
    if (!copy_rules_change(&scene->rules, &scene->log, &change)) {
        return 0;
    }
    if (change.operation == MIRROR_STOP) {
        stored->stop = change.partition.stop;
        stored->stop_offset = change.partition.stop_offset;
    } else if (change.operation == MIRROR_RAISE) {
        scene->log.leader_epoch = change.source_epoch + 1000;
    } else {
        stored->start_offset = stored->start_offset < 0 ? change.partition.start_offset : stored->start_offset;
        stored->synced_ms = change.partition.synced_ms;
        stored->synced_end = change.partition.synced_end;
        stored->lost_records = change.partition.lost_records;
        stored->raised_epoch = change.partition.raised_epoch;
        scene->config.generation += change.force;
    }
    copy_rules_configure(&scene->rules, &scene->config);
    return change.operation;
}

static void assert_stops(struct scene *scene, enum mirror_stop stop, int64_t offset)
{
    assert_int_equal(plan(scene).action, COPY_WAIT);
    assert_int_equal(store(scene), MIRROR_STOP);
    assert_int_equal(scene->config.partition.stop, stop);
    assert_int_equal(scene->config.partition.stop_offset, offset);
    elect(scene);
    assert_int_equal(plan(scene).action, COPY_WAIT);
}

static void tell_offsets(struct scene *scene, int64_t start, int64_t end)
{
    const struct copy_offsets offsets = {
        .start = start, .end = end, .at_time = -1, .generation = scene->config.generation, .asked = scene->time};

    copy_rules_offsets(&scene->rules, &scene->log, scene->time, &offsets);
}

static void fail_out_of_range(struct scene *scene, int64_t start, int64_t end)
{
    scene->response.error = ERROR_OFFSET_OUT_OF_RANGE;
    assert_false(respond(scene, -1));
    copy_rules_interrupt(&scene->rules, scene->time);
    assert_int_equal(plan(scene).action, COPY_WAIT);
    assert_true(copy_rules_wants_offsets(&scene->rules, &scene->log, scene->time));
    tell_offsets(scene, start, end);
}

static void restart(struct scene *scene, int64_t offset)
{
    assert_int_equal(plan(scene).action, COPY_RESTART);
    assert_int_equal(plan(scene).offset, offset);
    copy_rules_cut(&scene->rules);
    scene->log.start = scene->log.end = scene->log.high_watermark = offset;
    scene->log.last_epoch = -1;
    scene->log.blank = true;
}

static enum copy_route_verdict route(struct scene *scene, int16_t error, uint8_t id, int32_t epoch)
{
    const struct copy_route found = {.error = error, .topic_id = {{id}}, .leader_epoch = epoch};

    return copy_rules_route(&scene->rules, &scene->log, scene->time, &found);
}

/* The copy has offsets 0 to 9, and its last batch begins at 5 in epoch 3. */
static void copy_ten(struct scene *scene)
{
    (void)store(scene);
    add_batch(scene, 0, 5, 2, 1);
    add_batch(scene, 5, 10, 3, 1);
    assert_true(respond(scene, 10));
    assert_int_equal(scene->log.end, 10);
}

#endif
