/* Derives the partition counts of an application's internal topics and the number of tasks of each subtopology, and
 * finds the topics that are missing or partitioned incorrectly. */
#include "storage-node/coordinator/group/streams/streams_topology.h"

#include "common/base/map.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/runtime/names.h"

/* The most topic names in a status message. */
#define NAMES_SHOWN 3

/* A repartition topic. */
struct planned {
    struct string name; /* first, for has_name */
    int32_t partitions; /* 0: not known yet */
    bool fixed;         /* the application specified the partition count */
};

struct planning {
    const struct streams_group_topology_value *topology;
    const struct image *image;
    struct streams_plan *plan;
    struct map topics; /* of struct planned */
};

static struct planned *planned_find(const struct planning *planning, struct string name)
{
    return name_map_find(&planning->topics, name);
}

/* Records why tasks cannot be assigned. Always returns false, for the caller to pass on. */
static bool plan_stop(const struct planning *planning, enum streams_status status, struct string detail)
{
    planning->plan->status = status;
    planning->plan->detail = detail;
    return false;
}

/* Returns 0 if the count is not known yet or the topic does not exist. */
static int32_t topic_partitions(const struct planning *planning, struct string name)
{
    const struct planned *planned = planned_find(planning, name);
    const struct topic_image *topic;

    if (planned != NULL) {
        return planned->partitions;
    }
    topic = image_topic_by_name(planning->image, name);
    return topic != NULL ? topic_image_partition_count(topic) : 0;
}

/* A subtopology has as many tasks as its largest input topic has partitions. */
static int32_t part_tasks(const struct planning *planning,
                          const struct streams_group_topology_value_subtopologies *part)
{
    int32_t most = 0;

    for (int32_t i = 0; i < streams_part_input_count(part); i++) {
        const int32_t partitions = topic_partitions(planning, streams_part_input(part, i));

        most = partitions > most ? partitions : most;
    }
    return most;
}

/* --- repartition topics --- */

static void gather_topics(struct planning *planning)
{
    for (int32_t i = 0; i < planning->topology->subtopologies_count; i++) {
        const struct streams_group_topology_value_subtopologies *part = &planning->topology->subtopologies[i];

        for (int32_t k = 0; k < part->repartition_source_topics_count; k++) {
            const struct string name = part->repartition_source_topics[k].name;
            struct planned *planned = planned_find(planning, name);

            if (planned == NULL) {
                planned = arena_need(&planning->plan->arena, 1, sizeof(*planned));
                *planned = (struct planned){.name = name,
                                            .partitions = part->repartition_source_topics[k].partitions,
                                            .fixed = part->repartition_source_topics[k].partitions > 0};
                map_insert(&planning->topics, name_hash(name), planned);
            }
        }
    }
}

/* A repartition topic without a partition count gets one partition per task of the subtopology that writes to it.
 * Returns whether any count was set. */
static bool decide_sinks(const struct planning *planning, const struct streams_group_topology_value_subtopologies *part)
{
    const int32_t tasks = part_tasks(planning, part);
    bool found = false;

    for (int32_t i = 0; tasks > 0 && i < part->repartition_sink_topics_count; i++) {
        struct planned *planned = planned_find(planning, part->repartition_sink_topics[i]);

        if (planned != NULL && planned->partitions == 0) {
            planned->partitions = tasks;
            found = true;
        }
    }
    return found;
}

static bool decide_topics(const struct planning *planning)
{
    const struct planned *planned;
    bool found = true;
    size_t at = 0;

    while (found) {
        found = false;
        for (int32_t i = 0; i < planning->topology->subtopologies_count; i++) {
            found |= decide_sinks(planning, &planning->topology->subtopologies[i]);
        }
    }
    while ((planned = map_next(&planning->topics, &at)) != NULL) {
        if (planned->partitions == 0) {
            planning->plan->error = ERROR_STREAMS_INVALID_TOPOLOGY;
            planning->plan->detail =
                arena_format(&planning->plan->arena, "No subtopology that has tasks writes to %.*s.",
                             STRING_ARGS(planned->name));
            return false;
        }
    }
    return true;
}

/* --- copartitioned topics --- */

struct equal_topics {
    int32_t partitions; /* 0: no topic seen yet */
    struct string name; /* the last topic seen with that count */
};

static bool equal_add(const struct planning *planning, struct equal_topics *equal, struct string name)
{
    const int32_t partitions = topic_partitions(planning, name);

    if (equal->partitions != 0 && equal->partitions != partitions) {
        return plan_stop(planning, STREAMS_STATUS_INCORRECTLY_PARTITIONED,
                         arena_format(&planning->plan->arena,
                                      "Topics %.*s and %.*s must be copartitioned but have %d and %d partitions.",
                                      STRING_ARGS(equal->name), STRING_ARGS(name), equal->partitions, partitions));
    }
    *equal = (struct equal_topics){partitions, name};
    return true;
}

/* Gives the repartition topics of a copartition group one partition count. Source topics and fixed repartition topics
 * must agree and determine it; without any, the largest count wins. */
static bool equal_decide(const struct planning *planning, const struct streams_group_topology_value_subtopologies *part,
                         const struct streams_group_topology_value_subtopologies_copartition_groups *group)
{
    struct equal_topics equal = {0};
    int32_t most = 0;

    for (int32_t i = 0; i < group->source_topics_count; i++) {
        if (!equal_add(planning, &equal, part->source_topics[group->source_topics[i]])) {
            return false;
        }
    }
    for (int32_t i = 0; i < group->repartition_source_topics_count; i++) {
        const struct string name = part->repartition_source_topics[group->repartition_source_topics[i]].name;
        const struct planned *planned = planned_find(planning, name);

        most = planned->partitions > most ? planned->partitions : most;
        if (planned->fixed && !equal_add(planning, &equal, name)) {
            return false;
        }
    }
    for (int32_t i = 0; i < group->repartition_source_topics_count; i++) {
        planned_find(planning, part->repartition_source_topics[group->repartition_source_topics[i]].name)->partitions =
            equal.partitions != 0 ? equal.partitions : most;
    }
    return true;
}

static bool equal_decide_all(const struct planning *planning)
{
    for (int32_t i = 0; i < planning->topology->subtopologies_count; i++) {
        const struct streams_group_topology_value_subtopologies *part = &planning->topology->subtopologies[i];

        for (int32_t k = 0; k < part->copartition_groups_count; k++) {
            if (!equal_decide(planning, part, &part->copartition_groups[k])) {
                return false;
            }
        }
    }
    return true;
}

/* --- missing topics --- */

static bool check_sources(const struct planning *planning)
{
    struct buffer names;
    int32_t missing = 0;

    buffer_init(&names);
    for (int32_t i = 0; i < planning->topology->subtopologies_count; i++) {
        const struct streams_group_topology_value_subtopologies *part = &planning->topology->subtopologies[i];

        for (int32_t k = 0; k < part->source_topics_count; k++) {
            if (planned_find(planning, part->source_topics[k]) == NULL &&
                image_topic_by_name(planning->image, part->source_topics[k]) == NULL && missing++ < NAMES_SHOWN) {
                buffer_append_format(&names, "%s%.*s", names.size > 0 ? ", " : "", STRING_ARGS(part->source_topics[k]));
            }
        }
    }
    if (missing > 0) {
        (void)plan_stop(planning, STREAMS_STATUS_MISSING_SOURCE_TOPICS,
                        arena_format(&planning->plan->arena, "Missing source topics: %.*s%s.", (int)names.size,
                                     (const char *)names.data, missing > NAMES_SHOWN ? ", and others" : ""));
    }
    buffer_deinit(&names);
    return missing == 0;
}

static void add_missing(struct streams_plan *plan,
                     const struct streams_group_topology_value_subtopologies_state_changelog_topics *topic,
                     int32_t partitions)
{
    struct create_topics_request_topics *create = &plan->missing[plan->missing_count++];

    create_topics_request_topics_init(create);
    create->name = topic->name;
    create->num_partitions = partitions;
    create->replication_factor = topic->replication_factor > 0 ? topic->replication_factor : -1;
    create->configs_count = topic->topic_configs_count;
    create->configs = arena_need(&plan->arena, (size_t)topic->topic_configs_count, sizeof(*create->configs));
    for (int32_t i = 0; i < topic->topic_configs_count; i++) {
        create_topics_request_topics_configs_init(&create->configs[i]);
        create->configs[i].name = topic->topic_configs[i].key;
        create->configs[i].value = topic->topic_configs[i].value;
    }
}

/* Lists the missing internal topics in the plan. Returns false if an existing one has the wrong partition count.
 * `tasks` is the count that changelog topics need, or 0 for repartition topics. */
static bool check_internal(const struct planning *planning,
                           const struct streams_group_topology_value_subtopologies_state_changelog_topics *topics,
                           int32_t count, int32_t tasks)
{
    for (int32_t i = 0; i < count; i++) {
        const struct topic_image *topic = image_topic_by_name(planning->image, topics[i].name);
        const int32_t needed = tasks > 0 ? tasks : topic_partitions(planning, topics[i].name);

        if (topic == NULL) {
            add_missing(planning->plan, &topics[i], needed);
        } else if (topic_image_partition_count(topic) != needed) {
            return plan_stop(planning, STREAMS_STATUS_INCORRECTLY_PARTITIONED,
                             arena_format(&planning->plan->arena,
                                          "Topic %.*s has %d partitions, but the topology requires %d.",
                                          STRING_ARGS(topics[i].name), topic_image_partition_count(topic), needed));
        }
    }
    return true;
}

static bool check_internals(const struct planning *planning, const int32_t *tasks)
{
    struct streams_plan *plan = planning->plan;
    size_t capacity = 0;

    for (int32_t i = 0; i < planning->topology->subtopologies_count; i++) {
        const struct streams_group_topology_value_subtopologies *part = &planning->topology->subtopologies[i];

        capacity += (size_t)part->repartition_source_topics_count + (size_t)part->state_changelog_topics_count;
    }
    plan->missing = arena_need(&plan->arena, capacity, sizeof(*plan->missing));
    for (int32_t i = 0; i < planning->topology->subtopologies_count; i++) {
        const struct streams_group_topology_value_subtopologies *part = &planning->topology->subtopologies[i];

        if (!check_internal(planning, part->repartition_source_topics, part->repartition_source_topics_count, 0) ||
            !check_internal(planning, part->state_changelog_topics, part->state_changelog_topics_count, tasks[i])) {
            plan->missing_count = 0;
            return false;
        }
    }
    return plan->missing_count == 0 ||
           plan_stop(planning, STREAMS_STATUS_MISSING_INTERNAL_TOPICS,
                     arena_format(&plan->arena, "%d internal topics are being created.", plan->missing_count));
}

static void plan_work(struct planning *planning)
{
    const int32_t count = planning->topology->subtopologies_count;
    int32_t *tasks = arena_need(&planning->plan->arena, (size_t)count, sizeof(*tasks));

    gather_topics(planning);
    if (!check_sources(planning) || !decide_topics(planning) || !equal_decide_all(planning)) {
        return;
    }
    for (int32_t i = 0; i < count; i++) {
        tasks[i] = part_tasks(planning, &planning->topology->subtopologies[i]);
    }
    if (check_internals(planning, tasks)) {
        planning->plan->tasks = tasks;
    }
}

struct streams_plan *streams_plan_make(const struct streams_topology *topology, const struct image *image)
{
    struct streams_plan *plan = memory_alloc_zero(1, sizeof(*plan));
    struct planning planning = {.topology = &topology->value, .image = image, .plan = plan};

    arena_init(&plan->arena, SIZE_MAX / 2);
    map_init(&planning.topics);
    plan->status = -1;
    plan_work(&planning);
    map_deinit(&planning.topics);
    return plan;
}

void streams_plan_destroy(struct streams_plan *plan)
{
    if (plan != NULL) {
        arena_deinit(&plan->arena);
        memory_free(plan);
    }
}
