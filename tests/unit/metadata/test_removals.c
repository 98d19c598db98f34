/* What an image remembers of deleted topics and reassigned replicas. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/endian.h"
#include "common/metadata/parts.h"
#include "common/metadata/records.h"

static struct uuid topic_id(uint32_t number)
{
    struct uuid id = {{1}};

    store_u32(id.data + 12, number);
    return id;
}

static void assign(struct image *image, int32_t node, int32_t leader_epoch)
{
    const struct partition_image row = {.leader = node,
                                        .leader_epoch = leader_epoch,
                                        .replica_count = 1,
                                        .isr_count = 1,
                                        .replicas = &node,
                                        .isr = &node};

    assert_true(image_put_partition(image, topic_id(0), 0, &row));
}

static void create_and_delete(struct image *image, uint32_t number)
{
    assert_true(image_add_topic(image, STRING("brief"), topic_id(number)));
    assert_false(image_topic_was_deleted(image, topic_id(number)));
    assert_true(image_remove_topic(image, topic_id(number)));
}

static void reload(struct image **image)
{
    struct buffer snapshot;

    buffer_init(&snapshot);
    image_write_snapshot(*image, 0, 1 << 20, &snapshot);
    assert_int_equal(image_load_snapshot(image, buffer_bytes(&snapshot), 10, 1), STATUS_OK);
    buffer_deinit(&snapshot);
}

static void only_a_recorded_reassignment_proves_that_a_replica_left(void **state)
{
    struct image *image = image_create();

    (void)state;
    assert_true(image_add_topic(image, STRING("moving"), topic_id(0)));
    assign(image, 1, 4);
    assign(image, 2, 5);
    reload(&image);
    assert_true(image_replica_was_removed(image, topic_id(0), 0, 1, 4));
    assert_true(image_replica_was_removed(image, topic_id(0), 0, 1, -1));
    /* Node 1 has newer records than the removal, and node 3 a copy that this image never assigned: it is a backup. */
    assert_false(image_replica_was_removed(image, topic_id(0), 0, 1, 6));
    assert_false(image_replica_was_removed(image, topic_id(0), 0, 3, 4));
    assert_false(image_topic_was_deleted(image, topic_id(0)));

    assign(image, 1, 6);
    assert_false(image_replica_was_removed(image, topic_id(0), 0, 1, 4));
    assign(image, 2, 7);
    assert_true(image_replica_was_removed(image, topic_id(0), 0, 1, 6));
    image_unref(image);
}

static void the_oldest_deletions_are_forgotten_first_also_after_a_snapshot(void **state)
{
    struct image *image = image_create();

    (void)state;
    /* Descending ids, so that the order of age is not the order of the keys. */
    for (uint32_t i = REMOVALS_MAX; i > 0; i--) {
        create_and_delete(image, i);
    }
    reload(&image);
    assert_true(image_topic_was_deleted(image, topic_id(REMOVALS_MAX)));
    create_and_delete(image, 0);
    assert_false(image_topic_was_deleted(image, topic_id(REMOVALS_MAX)));
    assert_true(image_topic_was_deleted(image, topic_id(REMOVALS_MAX - 1)));
    assert_true(image_topic_was_deleted(image, topic_id(0)));
    assert_int_equal(removals_count(&image->removals), REMOVALS_MAX);

    /* Each partition makes room for one more, which outlasts it. */
    assert_true(image_add_topic(image, STRING("moving"), topic_id(0)));
    assign(image, 1, 4);
    assign(image, 2, 5);
    assert_true(image_remove_topic(image, topic_id(0)));
    reload(&image);
    assert_int_equal(removals_count(&image->removals), REMOVALS_MAX + 1);
    image_unref(image);
}

/* The image stands for an earlier release's snapshot: it has the outcome of the batch, and no removals. */
static void removals_are_recovered_from_the_log_before_a_snapshot(void **state)
{
    struct image *image = image_create();
    struct partition_change_record *change;
    struct record_list records;
    struct buffer batch;
    struct arena arena;
    int32_t replicas[] = {1, 2};

    (void)state;
    assert_true(image_add_topic(image, STRING("moving"), topic_id(0)));
    assign(image, 2, 5);
    arena_init(&arena, SIZE_MAX / 2);
    buffer_init(&batch);
    record_list_init(&records, &arena);
    change = record_list_add(&records, METADATA_PARTITION_CHANGE_RECORD);
    change->topic_id = topic_id(0);
    change->partition_id = 0;
    change->replicas = replicas;
    change->replicas_count = 2;
    for (uint32_t i = 0; i < 2; i++) {
        ((struct remove_topic_record *)record_list_add(&records, METADATA_REMOVE_TOPIC_RECORD))->topic_id = topic_id(i);
    }
    record_list_encode(&records, 0, &batch);

    image_recover_removals(&image, bytes_of("no batch", 8));
    assert_false(image_has_removals(image));
    image_recover_removals(&image, buffer_bytes(&batch));
    assert_true(image_replica_was_removed(image, topic_id(0), 0, 1, 4));
    assert_true(image_topic_was_deleted(image, topic_id(1)));
    assert_int_equal(removals_count(&image->removals), 2); /* topic 0 exists, so its deletion was never applied */
    buffer_deinit(&batch);
    arena_deinit(&arena);
    image_unref(image);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_recorded_reassignment_proves_that_a_replica_left),
        cmocka_unit_test(the_oldest_deletions_are_forgotten_first_also_after_a_snapshot),
        cmocka_unit_test(removals_are_recovered_from_the_log_before_a_snapshot),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
