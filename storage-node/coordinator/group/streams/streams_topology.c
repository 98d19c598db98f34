/* Validates, encodes and decodes a topology, and finds the topics that it uses. */
#include "storage-node/coordinator/group/streams/streams_topology.h"

#include "common/base/memory.h"
#include "common/metadata/topic_name.h"
#include "storage-node/coordinator/group/base/epoch_group.h"

/* --- ids --- */

bool streams_id_pack(struct string text, struct uuid *id)
{
    *id = (struct uuid){{0}};
    if (text.size == 0 || text.size > STREAMS_ID_MAX) {
        return false;
    }
    memcpy(id->data, text.data, text.size);
    id->data[STREAMS_ID_MAX] = (uint8_t)text.size;
    return true;
}

struct string streams_id_text(const struct uuid *id)
{
    return (struct string){(const char *)id->data, id->data[STREAMS_ID_MAX]};
}

/* --- validation --- */

static struct string name_problem(struct string name, struct arena *arena)
{
    if (!topic_name_valid(name)) {
        return arena_format(arena, "%.*s is not a valid topic name.", STRING_ARGS(name));
    }
    return topic_name_internal(name) ? arena_format(arena, "A topology must not use the internal topic %.*s.",
                                                    STRING_ARGS(name))
                                     : STRING_NULL;
}

static struct string names_problem(const struct string *names, int32_t count, struct arena *arena)
{
    struct string problem = STRING_NULL;

    for (int32_t i = 0; i < count && problem.data == NULL; i++) {
        problem = name_problem(names[i], arena);
    }
    return problem;
}

static struct string
topics_problem(const struct streams_group_topology_value_subtopologies_state_changelog_topics *topics, int32_t count,
               struct arena *arena)
{
    struct string problem = STRING_NULL;

    for (int32_t i = 0; i < count && problem.data == NULL; i++) {
        problem = topics[i].partitions < 0 ? STRING("The number of partitions of a topic must not be negative.")
                                           : name_problem(topics[i].name, arena);
    }
    return problem;
}

static bool indexes_in_range(const int16_t *indexes, int32_t count, int32_t end)
{
    for (int32_t i = 0; i < count; i++) {
        if (indexes[i] < 0 || indexes[i] >= end) {
            return false;
        }
    }
    return true;
}

/* Whether the subtopology's id fits and the topic indexes of its copartition groups are in range. */
static bool part_good(const struct streams_group_topology_value_subtopologies *part)
{
    struct uuid id;

    for (int32_t i = 0; i < part->copartition_groups_count; i++) {
        const struct streams_group_topology_value_subtopologies_copartition_groups *group =
            &part->copartition_groups[i];

        if (!indexes_in_range(group->source_topics, group->source_topics_count, part->source_topics_count) ||
            !indexes_in_range(group->repartition_source_topics, group->repartition_source_topics_count,
                              part->repartition_source_topics_count)) {
            return false;
        }
    }
    return streams_id_pack(part->subtopology_id, &id);
}

static struct string part_problem(const struct streams_group_topology_value_subtopologies *part, struct arena *arena)
{
    struct string problem = names_problem(part->source_topics, part->source_topics_count, arena);

    if (!part_good(part)) {
        return arena_format(arena,
                            "A subtopology id must have 1 to %d characters, and its copartition groups must refer to "
                            "its source topics.", STREAMS_ID_MAX);
    }
    if (part->source_topic_regex_count > 0) {
        return STRING("Source topic patterns are not yet supported by the streams protocol.");
    }
    if (streams_part_input_count(part) == 0) {
        return arena_format(arena, "Subtopology %.*s has no source topics.", STRING_ARGS(part->subtopology_id));
    }
    if (problem.data == NULL) {
        problem = names_problem(part->repartition_sink_topics, part->repartition_sink_topics_count, arena);
    }
    if (problem.data == NULL) {
        problem = topics_problem(part->repartition_source_topics, part->repartition_source_topics_count, arena);
    }
    return problem.data != NULL
               ? problem
               : topics_problem(part->state_changelog_topics, part->state_changelog_topics_count, arena);
}

/* Tasks are identified by subtopology id and partition, so the id at `index` must differ from those before it. */
static struct string duplicate_problem(const struct streams_group_topology_value *sent, int32_t index,
                                       struct arena *arena)
{
    const struct string id = sent->subtopologies[index].subtopology_id;

    for (int32_t i = 0; i < index; i++) {
        if (string_equal(sent->subtopologies[i].subtopology_id, id)) {
            return arena_format(arena, "The topology has more than one subtopology with the id %.*s.", STRING_ARGS(id));
        }
    }
    return STRING_NULL;
}

struct string streams_topology_problem(const struct streams_group_topology_value *sent, struct arena *arena)
{
    struct string problem = sent->subtopologies_count == 0 ? STRING("The topology is empty.") : STRING_NULL;
    int64_t names = 0;

    for (int32_t i = 0; i < sent->subtopologies_count; i++) {
        const struct streams_group_topology_value_subtopologies *part = &sent->subtopologies[i];

        names += 1 + (int64_t)part->source_topics_count + part->repartition_sink_topics_count +
                 part->repartition_source_topics_count + part->state_changelog_topics_count;
    }
    if (names > STREAMS_NAMES_MAX) {
        return arena_format(arena, "The topology has more than %d subtopologies and topics.", STREAMS_NAMES_MAX);
    }
    for (int32_t i = 0; i < sent->subtopologies_count && problem.data == NULL; i++) {
        problem = part_problem(&sent->subtopologies[i], arena);
        if (problem.data == NULL) {
            problem = duplicate_problem(sent, i, arena);
        }
    }
    return problem;
}

/* --- the record --- */

struct streams_topology *streams_topology_make(const struct streams_group_topology_value *sent)
{
    struct streams_topology *topology;
    struct writer writer;

    writer_init(&writer);
    streams_group_topology_value_write(sent, &writer, 0);
    topology = streams_topology_read(buffer_bytes(&writer.buffer));
    writer_deinit(&writer);
    return topology;
}

struct streams_topology *streams_topology_read(struct bytes encoded)
{
    struct streams_topology *topology = memory_alloc_zero(1, sizeof(*topology));
    struct reader reader;
    bool good;

    buffer_init(&topology->encoded);
    buffer_append(&topology->encoded, encoded.data, encoded.size);
    arena_init(&topology->arena, SIZE_MAX / 2);
    reader_init(&reader, buffer_bytes(&topology->encoded), &topology->arena);
    streams_group_topology_value_init(&topology->value);
    streams_group_topology_value_read(&topology->value, &reader, 0);
    good = reader_done(&reader);
    for (int32_t i = 0; good && i < topology->value.subtopologies_count; i++) {
        good = part_good(&topology->value.subtopologies[i]);
    }
    if (!good) {
        streams_topology_destroy(topology);
        return NULL;
    }
    return topology;
}

void streams_topology_destroy(struct streams_topology *topology)
{
    if (topology != NULL) {
        buffer_deinit(&topology->encoded);
        arena_deinit(&topology->arena);
        memory_free(topology);
    }
}

bool streams_topology_same(const struct streams_topology *a, const struct streams_topology *b)
{
    return a->encoded.size == b->encoded.size && memcmp(a->encoded.data, b->encoded.data, a->encoded.size) == 0;
}

/* --- its topics --- */

int32_t streams_part_input_count(const struct streams_group_topology_value_subtopologies *part)
{
    return part->source_topics_count + part->repartition_source_topics_count;
}

struct string streams_part_input(const struct streams_group_topology_value_subtopologies *part, int32_t index)
{
    return index < part->source_topics_count ? part->source_topics[index]
                                             : part->repartition_source_topics[index - part->source_topics_count].name;
}

bool streams_part_reads(const struct streams_group_topology_value_subtopologies *part, struct string topic)
{
    for (int32_t i = 0; i < streams_part_input_count(part); i++) {
        if (string_equal(streams_part_input(part, i), topic)) {
            return true;
        }
    }
    return false;
}

bool streams_topology_reads(const struct streams_topology *topology, struct string topic)
{
    for (int32_t i = 0; i < topology->value.subtopologies_count; i++) {
        if (streams_part_reads(&topology->value.subtopologies[i], topic)) {
            return true;
        }
    }
    return false;
}

uint64_t streams_topics_hash(const struct streams_topology *topology, const struct image *image)
{
    uint64_t hash = 0;

    for (int32_t i = 0; i < topology->value.subtopologies_count; i++) {
        const struct streams_group_topology_value_subtopologies *part = &topology->value.subtopologies[i];

        for (int32_t k = 0; k < streams_part_input_count(part); k++) {
            hash += epoch_topic_hash(image, streams_part_input(part, k));
        }
        for (int32_t k = 0; k < part->state_changelog_topics_count; k++) {
            hash += epoch_topic_hash(image, part->state_changelog_topics[k].name);
        }
    }
    return hash;
}
