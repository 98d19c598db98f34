/* How a shard's copier configures the mirror partitions that it leads. */
#include "tests/unit/server/talk.h"

#include "common/mirror/stored.h"
#include "storage-node/mirror/copy/copier_private.h"

/* Gives the copier an image in which the topic is a mirror with --from. All partitions but the first were added later,
 * and are copied whole. */
static void publish_mirror(struct shard *shard, int32_t partition_count)
{
    struct image_maker maker;
    struct mirror_topic topic;
    struct mirror_partition added;

    image_maker_init(&maker);
    maker_add_broker(&maker, BOX_NODE, "one", false);
    maker_add_topic(&maker, "events", 1, partition_count, BOX_NODE);
    mirror_topic_init(&topic);
    topic.name = STRING("events");
    topic.link = STRING("old");
    topic.state = MIRROR_COPYING;
    topic.from_ms = 1000;
    mirror_topic_store(&maker.records, maker.image, &topic);
    mirror_partition_init(&added);
    added.start_offset = 0;
    for (added.index = 1; added.index < partition_count; added.index++) {
        mirror_partition_store(&maker.records, maker.image, topic.name, &added);
    }
    maker_apply(&maker);
    image_unref(shard->image);
    shard->image = image_ref(maker.image);
    mirror_copier_on_image(shard);
    image_maker_deinit(&maker);
}

static void an_added_partition_waits_for_the_image_with_its_start_offset(void **state)
{
    static const uint8_t secret[64];
    struct box *box = &((struct fixture *)*state)->box;
    struct partition *partition = box_partition(box, 1, 1);
    struct shard *shard = CONTAINER_OF(partition->set, struct shard, replicas);

    mirror_copier_create(shard, secret, NULL);
    publish_mirror(shard, 1);
    partition_set_role(partition,
                       &(struct partition_role){.leader = true, .leader_epoch = 1000, .mirror.active = true});
    mirror_copier_on_partition(shard, partition);
    struct copy *copy = copy_find(partition);

    copy_review(copy);
    const struct copy_rules early = copy->rules;

    publish_mirror(shard, 2);
    copy_review(copy);
    const struct copy_config config = copy->rules.config;

    mirror_copier_stop(shard);
    world_run(&box->world);
    mirror_copier_destroy(shard);
    assert_false(copy_rules_wants_from(&early, &(struct copy_log){.end = 0}));
    assert_int_equal(early.config.state, MIRROR_NONE);
    assert_int_equal(config.state, MIRROR_COPYING);
    assert_int_equal(config.partition.start_offset, 0);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_added_partition_waits_for_the_image_with_its_start_offset, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
