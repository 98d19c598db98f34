/* Decides whether the records of a copy keep their partitions, and otherwise which partitioner places their keys. The
 * decision is part of the checkpoint, because another one in a later run would split keys. See copy.h. */
#include "cli/client/offsets.h"
#include "cli/copy/copy.h"
#include "common/base/memory.h"
#include "common/client/keys/recent_keys.h"

#include <inttypes.h>

/* So many consecutive records without a key go to the same partition. */
#define KEYLESS_RUN 32
#define PARTITIONER_HINT                                                                                               \
    "name the producers' partitioner: --partitioner murmur2_random (Java), consistent_random (librdkafka) or "         \
    "fnv1a_random (Sarama)"

/* For memory_free. */
static struct recent_keys *sample_keys(struct session *session, const struct routes *routes)
{
    const struct kafka_runner runner = session_runner(session);

    copy_enter(session);
    struct recent_keys *keys = recent_keys_read(&runner, routes->topic, routes->partition_count);

    recent_keys_read_older(keys, &runner, routes->topic, session->cli->timeout_ms);
    return keys;
}

static void complain_partitioner(const struct recent_keys *keys, const struct routes *routes)
{
    const char *cause = "its keys are too few or follow no single known partitioner, or it has gained partitions";

    cause = recent_keys_are_unknown(keys) ? "its keys could not be read within the timeout and the fetch quota" : cause;
    cli_error("cannot tell the partitioner of %.*s: %s", STRING_ARGS(routes->topic),
              routes->partition_count == 1 ? "it has only one partition" : cause);
    cli_hint(PARTITIONER_HINT);
}

/* Keys join those of the target if it has any, and otherwise follow the source's producers. `target` may be NULL. */
static bool follow_samples(struct copy *copy, const struct recent_keys *source, const struct recent_keys *target)
{
    struct copy_state *state = &copy->state;
    const enum partitioner of_source = recent_keys_partitioner(source);
    const enum partitioner of_target = target != NULL ? recent_keys_partitioner(target) : PARTITIONER_RANDOM;

    if (of_target < PARTITIONER_HASHES) {
        state->partitioner = of_target;
        state->places_keys = state->places_keys || (of_source != of_target && of_source != PARTITIONER_RANDOM);
        return true;
    }
    if (of_target == PARTITIONERS && of_source != PARTITIONER_RANDOM &&
        (recent_keys_are_unknown(target) || (of_source != PARTITIONERS && !recent_keys_allow(target, of_source)))) {
        complain_partitioner(target, &copy->target.routes);
        return false;
    }
    if (of_source == PARTITIONERS && state->places_keys) {
        complain_partitioner(source, &copy->source->routes);
        return false;
    }
    state->partitioner = of_source < PARTITIONER_HASHES ? (int64_t)of_source : -1;
    return true;
}

bool copy_choose_placement(struct copy *copy, int32_t partition_count, bool has_records)
{
    const struct consume *source = copy->source;
    struct copy_state *state = &copy->state;
    const bool needs_none = state->partitioner >= 0 || partition_count == 1;

    state->partitions = partition_count;
    state->places_keys = needs_none || partition_count != source->routes.partition_count;
    /* In another cluster, a key whose schema id is replaced needs a partitioner too. */
    if (needs_none || !(state->places_keys || has_records || copy->other_cluster)) {
        return true;
    }
    struct recent_keys *of_target = has_records ? sample_keys(copy->target.session, &copy->target.routes) : NULL;
    struct recent_keys *of_source = sample_keys(source->session, &source->routes);
    const bool chosen = follow_samples(copy, of_source, of_target);

    memory_free(of_source);
    memory_free(of_target);
    return chosen;
}

bool copy_check_placement(const struct copy *copy, struct copy_state *saved)
{
    const struct routes *source = &copy->source->routes;
    const struct routes *target = &copy->target.routes;
    const int64_t given = copy->state.partitioner;

    if (saved->places_keys && target->partition_count != saved->partitions) {
        cli_error("%.*s has grown since the copy placed its keys among %" PRId64 " partitions",
                  STRING_ARGS(target->topic), saved->partitions);
        cli_hint("delete the target, and copy again");
        return false;
    }
    if (!saved->places_keys && target->partition_count != source->partition_count) {
        cli_error("the copy keeps each record's partition, but %.*s now has %d partitions and %.*s has %d",
                  STRING_ARGS(source->topic), source->partition_count, STRING_ARGS(target->topic),
                  target->partition_count);
        cli_hint("give both as many with millrace topic grow; or delete the target, and copy again");
        return false;
    }
    /* Without a partitioner, the copy has placed no key yet. */
    saved->partitioner = saved->places_keys && saved->partitioner < 0 ? given : saved->partitioner;
    if (given >= 0 && given != saved->partitioner) {
        cli_error("--partitioner differs from the earlier runs, which have %s%s",
                  saved->places_keys ? "placed keys by " : "kept each record's partition",
                  saved->places_keys ? PARTITIONER_NAMES[saved->partitioner] : "");
        cli_hint("leave it out; or delete the target, and copy again");
        return false;
    }
    return true;
}

int32_t copy_place_record(const struct copy *copy, int32_t source, int64_t offset, struct bytes key, bool key_changed)
{
    const int32_t count = copy->ends.count;

    if (count == 1 || (!copy->state.places_keys && !key_changed)) {
        return source % count;
    }
    if (key.data != NULL && copy->state.partitioner < 0) {
        cli_error("cannot place the keys: their partitioner is not known");
        cli_hint(PARTITIONER_HINT);
        return -1;
    }
    const int32_t partition =
        key.data != NULL ? partitioner_place((enum partitioner)copy->state.partitioner, key, count) : -1;

    return partition >= 0 ? partition : (int32_t)((source + (offset / KEYLESS_RUN)) % count);
}
