/* Takes a request's changes in order, and checks what all operations have in common. */
#include "controller/state/mirror/mirror_decision.h"

#include "common/batch/record_batch.h"

#include "wire/incremental_alter_configs.h"

#include <stdarg.h>
#include <stdio.h>

/* No further change is begun in a batch with so many records. One change adds a few for each partition at most. */
#define BATCH_RECORDS_FULL THRESHOLD("mirror.batch_records", 20000, 1, 40)
#define CHANGE_ARENA_ROOM ((size_t)24 * 1024 * 1024)
#define MESSAGE_SIZE 1024

enum mirror_need {
    NEED_LINK = 1 << 0,
    NEED_TOPIC = 1 << 1,      /* it exists, and has the change's topic_id unless that is zero */
    NEED_MIRROR = 1 << 2,     /* it is or was a mirror of the link */
    NEED_UNPROMOTED = 1 << 3, /* also, the topic_id must be given */
    NEED_GENERATION = 1 << 4,
    NEEDS_OF_OPERATOR = NEED_LINK | NEED_TOPIC | NEED_MIRROR,
    NEEDS_OF_AGENT = NEEDS_OF_OPERATOR | NEED_UNPROMOTED
};

static const struct {
    bool (*decide)(struct mirror_decision *step);
    unsigned needs;
} MIRROR_OPERATIONS[MIRROR_OPERATION_COUNT] = {
    [MIRROR_ADD] = {mirror_decide_set, 0},
    [MIRROR_SET] = {mirror_decide_set, NEED_LINK},
    [MIRROR_REMOVE] = {mirror_decide_remove, NEED_LINK},
    [MIRROR_SEAL] = {mirror_decide_seal, NEED_LINK},
    [MIRROR_PAUSE] = {mirror_decide_pause, NEEDS_OF_OPERATOR},
    [MIRROR_RESUME] = {mirror_decide_resume, NEEDS_OF_OPERATOR},
    [MIRROR_PROMOTE] = {mirror_decide_promote, NEEDS_OF_OPERATOR},
    [MIRROR_FAILOVER] = {mirror_decide_failover, NEEDS_OF_OPERATOR},
    [MIRROR_REVERSE] = {mirror_decide_reverse, NEED_TOPIC},
    [MIRROR_CREATE] = {mirror_decide_create, NEED_LINK},
    [MIRROR_GROW] = {mirror_decide_grow, NEEDS_OF_AGENT},
    [MIRROR_CONFIGURE] = {mirror_decide_configure, NEEDS_OF_AGENT},
    [MIRROR_COMPLETE] = {mirror_decide_complete, NEEDS_OF_OPERATOR},
    [MIRROR_CANCEL] = {mirror_decide_cancel, NEEDS_OF_AGENT | NEED_GENERATION},
    [MIRROR_RAISE] = {mirror_decide_raise, NEEDS_OF_AGENT},
    [MIRROR_STOP] = {mirror_decide_stop, NEEDS_OF_AGENT | NEED_GENERATION},
    [MIRROR_NOTE] = {mirror_decide_note, NEEDS_OF_OPERATOR | NEED_GENERATION},
    [MIRROR_ACCEPT] = {mirror_decide_accept, NEED_LINK},
    [MIRROR_CONFIGURE_GROUP] = {mirror_decide_configure_group, NEEDS_OF_AGENT | NEED_GENERATION},
    [MIRROR_FOLLOW] = {mirror_decide_follow, NEEDS_OF_AGENT | NEED_GENERATION},
    [MIRROR_IDENTIFY] = {mirror_decide_identify, NEED_LINK},
};

bool mirror_fail(struct mirror_decision *step, enum kafka_error error, const char *format, ...)
{
    char text[MESSAGE_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    step->result->error_code = (int16_t)error;
    step->result->error_message = arena_copy_string(step->decision.arena, string_of(text));
    return false;
}

static bool check_mirror_topic(struct mirror_decision *step, unsigned needs)
{
    const struct mirror_change *change = step->change;
    const struct mirror_topic *topic = &step->topic;

    if (uuid_is_zero(topic->id)) {
        return mirror_fail(step,
                           uuid_is_zero(change->topic_id) ? ERROR_UNKNOWN_TOPIC_OR_PARTITION : ERROR_UNKNOWN_TOPIC_ID,
                           "Topic '%.*s' does not exist.", STRING_ARGS(change->topic));
    }
    if (!uuid_equal(change->topic_id, topic->id) && (!uuid_is_zero(change->topic_id) || (needs & NEED_UNPROMOTED))) {
        return mirror_fail(step, ERROR_UNKNOWN_TOPIC_ID, "Topic '%.*s' has another id.", STRING_ARGS(topic->name));
    }
    if ((needs & NEED_MIRROR) && !string_equal(topic->link, change->link)) {
        return mirror_fail(step, ERROR_INVALID_REQUEST, "Topic '%.*s' is not a mirror of link %.*s.",
                           STRING_ARGS(topic->name), STRING_ARGS(change->link));
    }
    if (((needs & NEED_UNPROMOTED) && topic->state == MIRROR_PROMOTED) ||
        ((needs & NEED_GENERATION) && change->generation != topic->generation)) {
        return mirror_fail(step, ERROR_INVALID_UPDATE_VERSION, "The state of topic '%.*s' has changed; it is %s now.",
                           STRING_ARGS(topic->name), mirror_state_name(topic->state));
    }
    return true;
}

static bool decide_mirror_change(struct mirror_decision *step)
{
    const struct mirror_change *change = step->change;
    const struct image *image = step->decision.image;
    unsigned needs;

    if (change->operation < MIRROR_ADD || change->operation >= MIRROR_OPERATION_COUNT) {
        return mirror_fail(step, ERROR_INVALID_REQUEST, "Unknown mirror operation %d.", change->operation);
    }
    if (!mirror_link_name_valid(change->link)) {
        return mirror_fail(step, ERROR_INVALID_REQUEST,
                           "The name of a link has 1 to %d letters, digits, '.', '_' or '-', and no leading '.'.",
                           MIRROR_LINK_NAME_MAX);
    }
    if (change->source_epoch < -1 || change->source_epoch > MIRROR_SOURCE_EPOCH_MAX) {
        return mirror_fail(step, ERROR_INVALID_REQUEST, "The source's leader epoch %d is not between 0 and %d.",
                           change->source_epoch, MIRROR_SOURCE_EPOCH_MAX);
    }
    needs = MIRROR_OPERATIONS[change->operation].needs;
    if (!mirror_link_find(image, change->link, NULL, &step->link) && (needs & NEED_LINK)) {
        return mirror_fail(step, ERROR_RESOURCE_NOT_FOUND, "Link %.*s does not exist.", STRING_ARGS(change->link));
    }
    (void)mirror_topic_find(image, change->topic, &step->topic);
    if ((needs & NEED_TOPIC) && !check_mirror_topic(step, needs)) {
        return false;
    }
    return MIRROR_OPERATIONS[change->operation].decide(step);
}

/* Replays the decision's records from index `first` on. */
static enum status replay_from(struct image **image, const struct decision *decision, size_t first)
{
    const struct record_list added = {.records = decision->records->records + first,
                                      .count = decision->records->count - first};
    struct buffer batch = {0};
    enum status status;

    record_list_encode(&added, decision->now_ms, &batch);
    batch_assign((struct space){batch.data, batch.size}, image_offset(*image) + 1, image_epoch(*image));
    status = image_apply_batch(image, buffer_bytes(&batch));
    buffer_deinit(&batch);
    return status;
}

/* What applies to all changes of the request. */
static struct mirror_change_result judge_mirror_request(const struct decision *decision,
                                                        const struct incremental_alter_configs_request *request)
{
    struct mirror_change_result result;

    mirror_change_result_init(&result);
    result.error_message = decision_denial(decision, ACL_ALTER, ACL_CLUSTER, ACL_CLUSTER_NAME);
    if (result.error_message.data != NULL) {
        result.error_code = ERROR_CLUSTER_AUTHORIZATION_FAILED;
    } else if (request->resources_count > 0 || request->mirror_task_count > 0) {
        result.error_code = ERROR_INVALID_REQUEST;
        result.error_message = STRING("Send changes of mirrors in a request of their own, and tasks to a node.");
    }
    return result;
}

static void refuse_others(struct arena *arena, const struct incremental_alter_configs_request *request,
                          const struct mirror_change_result *why, struct incremental_alter_configs_response *response)
{
    response->responses_count = request->resources_count;
    response->responses = arena_need(arena, (size_t)request->resources_count, sizeof(*response->responses));
    for (int32_t i = 0; i < request->resources_count; i++) {
        response->responses[i] =
            (struct incremental_alter_configs_response_responses){.error_code = why->error_code,
                                                                  .error_message = why->error_message,
                                                                  .resource_type = request->resources[i].resource_type,
                                                                  .resource_name = request->resources[i].resource_name};
    }
    if (request->mirror_task_count > 0) {
        response->mirror_task_result_count = 1;
        response->mirror_task_result = arena_need(arena, 1, sizeof(*response->mirror_task_result));
        mirror_task_result_init(response->mirror_task_result);
        response->mirror_task_result->error_code = why->error_code;
        response->mirror_task_result->error_message = why->error_message;
    }
}

void mirror_table_alter(const struct decision *decision, struct string cluster_id,
                        const struct incremental_alter_configs_request *request,
                        struct incremental_alter_configs_response *response)
{
    struct mirror_change_result verdict = judge_mirror_request(decision, request);
    const size_t start = decision->records->count;
    struct image *image = image_ref(decision->image);
    size_t replayed = start;
    struct prng prng;

    prng_init(&prng, decision->seed);
    incremental_alter_configs_response_init(response);
    refuse_others(decision->arena, request, &verdict, response);
    response->mirror_results_count = request->mirror_changes_count;
    response->mirror_results = arena_need(decision->arena, (size_t)request->mirror_changes_count, sizeof(verdict));
    for (int32_t i = 0; i < request->mirror_changes_count; i++) {
        struct mirror_decision step = {.decision = *decision,
                                       .request_image = decision->image,
                                       .cluster_id = cluster_id,
                                       .change = &request->mirror_changes[i],
                                       .result = &response->mirror_results[i]};

        if (verdict.error_code == ERROR_NONE && i > 0) {
            if (decision->records->count - start >= (size_t)BATCH_RECORDS_FULL ||
                !decision_has_room(decision, CHANGE_ARENA_ROOM)) {
                verdict.error_code = ERROR_THROTTLING_QUOTA_EXCEEDED;
                verdict.error_message = STRING("The metadata batch is full; send the change again.");
            } else if (decision->records->count > replayed && replay_from(&image, decision, replayed) != STATUS_OK) {
                verdict.error_code = ERROR_UNKNOWN_SERVER_ERROR; /* the whole batch will be refused likewise */
            }
        }
        replayed = decision->records->count;
        *step.result = verdict;
        step.decision.image = image;
        step.decision.seed = prng_next(&prng);
        if (verdict.error_code == ERROR_NONE && !decide_mirror_change(&step)) {
            record_list_truncate(decision->records, replayed);
        } else if (step.topic.state != MIRROR_NONE) {
            step.result->generation = step.topic.generation;
        }
    }
    image_unref(image);
    if (request->validate_only) {
        record_list_truncate(decision->records, start);
    }
}

size_t mirror_table_size(const struct image *image, const struct incremental_alter_configs_request *request)
{
    size_t size = 0;

    for (int32_t i = 0; i < request->mirror_changes_count; i++) {
        const struct mirror_change *change = &request->mirror_changes[i];
        const struct topic_image *topic = image_topic_by_name(image, change->topic);

        if (topic == NULL) {
            size += change->operation == MIRROR_CREATE ? 0 : mirror_topic_count(image);
        } else if (change->operation != MIRROR_STOP && change->operation != MIRROR_NOTE) {
            size += (size_t)topic_image_partition_count(topic);
        }
        size += change->partition_count > 0 ? (size_t)change->partition_count : 0;
    }
    return size;
}

/* --- for other decisions --- */

struct string mirror_table_refusal(const struct decision *decision, struct string topic, const char *consequence)
{
    if (decision->mirroring || !mirror_topic_is_read_only(decision->image, topic)) {
        return STRING_NULL;
    }
    return arena_format(decision->arena, "Topic '%.*s' is a mirror. Until it is promoted, %s.", STRING_ARGS(topic),
                        consequence);
}

int32_t mirror_table_first_epoch(const struct decision *decision, struct string topic)
{
    struct mirror_topic stored;

    if (decision->mirroring) {
        return decision->source_epoch + MIRROR_EPOCH_LEAD;
    }
    /* In a lower epoch, a new partition's own batches would count as copies. */
    return mirror_topic_find(decision->image, topic, &stored) && stored.own_epoch > 0 ? stored.own_epoch : 0;
}

void mirror_table_topic_deleted(const struct decision *decision, struct string topic)
{
    struct mirror_topic stored;
    struct mirror_link link;
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    if (mirror_topic_find(decision->image, topic, &stored) &&
        mirror_link_find_patterns(decision->image, stored.link, &arena, &link) &&
        mirror_link_selects_topic(&link, topic) != NULL) {
        mirror_pattern_store(decision->records, decision->image, link.name, MIRROR_EXCLUDED_TOPICS,
                             &(struct mirror_pattern){.text = topic, .from_ms = MIRROR_PATTERN_DELETED});
        link.generation++;
        mirror_link_store(decision->records, decision->image, &link);
    }
    arena_deinit(&arena);
}

void mirror_table_pause_all(const struct decision *decision)
{
    struct mirror_topic topic;

    for (size_t i = 0; i < mirror_topic_count(decision->image); i++) {
        if (mirror_topic_find(decision->image, mirror_topic_name_at(decision->image, i), &topic) &&
            mirror_is_read_only(topic.state)) {
            mirror_enter_state(decision, &topic, MIRROR_PAUSED);
        }
    }
}
