/* A queue's dead letters: why they failed, and their return by common/client/redrive.h. */
#include "common/base/assert.h"
#include "common/batch/dead_letter.h"
#include "common/batch/record_batch.h"
#include "common/client/redrive.h"
#include "common/mirror/mirror.h"
#include "common/wire/error.h"
#include "controller/console/api/groups.h"
#include "controller/console/api/handlers.h"
#include "controller/console/api/record_audit.h"
#include "controller/console/sample/clock.h"
#include "controller/console/sample/queue_counts.h"
#include "controller/console/sample/shared_letters.h"
#include "wire/describe_configs.h"
#include "wire/produce.h"

#include <inttypes.h>

/* A step of a redrive is retried for this long, which covers the replacement of a leader that hangs. */
#define LETTERS_RETRY_MS 15000
/* A request starts no further batch after this time; its response says how to continue. */
#define REDRIVE_SLICE_MS 2000
#define REDRIVES_PER_USER 1
#define REDRIVES_MAX 2
#define LETTERS_RETRY_PAUSE_MS 50
#define REDRIVE_TOPICS_SIZE_MAX 8192
#define REDRIVE_PARTITIONS_MAX 100000

struct redrive_request {
    struct request *request;
    struct redrive redrive;
    struct buffer problems; /* of struct string, in the request's arena */
    int64_t deadline_ms;
    /* The failure that has ended the run. */
    int16_t error;
    struct string failure;
};

/* Pauses and takes the current metadata, unless the step's time is over. A cancelled request still gets a moment, so
 * that it deletes what it has returned. */
static bool letters_retry(struct request *request, int64_t begun_ms)
{
    if (clock_now_ms() - begun_ms >= (http_request_is_cancelled(request->http) ? CALL_TIMEOUT_MS : LETTERS_RETRY_MS)) {
        return false;
    }
    request_pause(request, LETTERS_RETRY_PAUSE_MS);
    return true;
}

/* The directory of a link does not change during a call, so the call cannot retry by itself. */
static void letters_call(void *context, struct kafka_call *calls, size_t count)
{
    struct request *request = context;

    for (size_t i = 0; i < count; i++) {
        const bool retries = calls[i].retry == KAFKA_RETRY_RETRIABLE;
        const int64_t begun_ms = clock_now_ms();

        calls[i].retry = KAFKA_RETRY_NEVER;
        do {
            kafka_call_deinit(&calls[i]);
            link_call(request->link, &calls[i], 1, calls[i].key == API_FETCH ? CALL_TIMEOUT_MS : CHANGE_TIMEOUT_MS);
            request_note_throttle(request, calls[i].key);
        } while (retries && kafka_error_retriable(kafka_call_error(&calls[i])) && letters_retry(request, begun_ms));
    }
}

struct partition_offsets *queue_find_letters(struct request *request, struct string group, size_t *count)
{
    const struct string name = queue_dead_letter_topic(request->loop.image, group);

    if (request_authorize(request, ACL_DESCRIBE_CONFIGS, ACL_GROUP, group) && name.data == NULL) {
        (void)request_check(request, ERROR_RESOURCE_NOT_FOUND,
                            STRING("The group has no dead-letter topic (" DEAD_LETTER_TOPIC_KEY ")."));
    }
    const struct topic_image *topic = request->failed ? NULL : request_topic(request, name, ACL_DESCRIBE);

    if (topic == NULL) {
        return NULL;
    }
    struct partition_offsets *rows = queue_dead_letters(request, topic);

    *count = (size_t)topic_image_partition_count(topic);
    if (dead_letters_count(rows, *count, &(struct resolved_letters){0}) < 0) {
        (void)request_fail(request, 503, "UNAVAILABLE", "A leader of %.*s does not respond.", STRING_ARGS(name));
        return NULL;
    }
    return rows;
}

static bool claims_overlap(const struct letters_claim *one, const struct letters_claim *other)
{
    return string_equal(one->topic, other->topic) &&
           (one->partition == UNKNOWN || other->partition == UNKNOWN ||
            (one->partition == other->partition && one->offset == other->offset));
}

bool queue_claim_letters(struct request *request, struct letters_claim *claim)
{
    struct api_service *service = request->service;

    pthread_mutex_lock(&service->throttle_lock);
    const struct letters_claim *other = service->claims;

    while (other != NULL && !claims_overlap(claim, other)) {
        other = other->next;
    }
    if (other == NULL) {
        claim->next = service->claims;
        service->claims = claim;
    }
    pthread_mutex_unlock(&service->throttle_lock);
    return other == NULL ||
           request_fail(request, 429, "TOO_MANY_REQUESTS", "Another request is handling these dead letters.");
}

void queue_release_letters(struct request *request, const struct letters_claim *claim)
{
    pthread_mutex_lock(&request->service->throttle_lock);
    for (struct letters_claim **link = &request->service->claims; *link != NULL; link = &(*link)->next) {
        if (*link == claim) {
            *link = claim->next;
            break;
        }
    }
    pthread_mutex_unlock(&request->service->throttle_lock);
}

static bool letters_are_shared(struct request *request, struct string topic)
{
    return shared_letters_has(shared_letters_topics(request->loop.image, request->arena), topic);
}

/* Returns the sum of the reasons. */
static int64_t count_reasons(struct request *request, struct string group, const struct partition_offsets *letters,
                             size_t count, int64_t reasons[DEAD_REASONS])
{
    const struct kafka_runner runner = {.call = letters_call, .context = request};
    const struct resolved_letters resolved = queue_resolved_letters(request->loop.image, group);
    const int64_t dead = dead_letters_count(letters, count, &resolved);

    if (!acl_view_allows(request->viewer.acls, ACL_READ, ACL_TOPIC, letters->topic) ||
        !request_await_quota(request, API_FETCH, clock_now_ms())) {
        reasons[DEAD_UNEXAMINED] = dead;
    } else if (letters_are_shared(request, letters->topic)) {
        return shared_letters_count(&runner, request->loop.image, group, letters, count, reasons);
    } else {
        dead_reasons_count(&runner, group, &resolved, letters, count, reasons);
    }
    return dead;
}

void get_dead_letters(struct request *request)
{
    const struct string group = query_text(request, "id", INT16_MAX, REQUIRED);
    struct json_writer *json = request->json;
    size_t count = 0;
    const struct partition_offsets *letters = request->failed ? NULL : queue_find_letters(request, group, &count);

    if (letters == NULL) {
        return;
    }
    int64_t reasons[DEAD_REASONS] = {0};
    const int64_t dead = count_reasons(request, group, letters, count, reasons);

    json_begin_object(json);
    json_member_string(json, "topic", letters->topic);
    json_member_bool(json, "mirror", mirror_topic_is_read_only(request->loop.image, letters->topic));
    json_member_number(json, "dead", dead);
    json_name(json, "reasons");
    json_begin_object(json);
    for (int i = 0; i < DEAD_REASONS; i++) {
        json_member_number(json, dead_reason_name((enum dead_reason)i), reasons[i]);
    }
    json_end_object(json);
    member_operations(request, "operations", ACL_TOPIC, letters->topic);
    json_end_object(json);
}

/* --- redrive --- */

static void audit_redriven_batch(const struct redrive_request *run, const struct kafka_call *call)
{
    const struct produce_request *body = call->request;
    const struct produce_request_topic_data_partition_data *sent = body->topic_data->partition_data;
    struct batch_header header;
    const enum status status = batch_header_read(bytes_of(sent->records.data, sent->records.size), &header);

    ASSERT(status == STATUS_OK);
    const struct audit_access access = {.action = "redrive", .topic = call->route.name, .queue = run->redrive.group,
                                        .partition = sent->index, .count = header.record_count};

    request_audit_produce(run->request, access, kafka_call_error(call), call->response);
}

static void redrive_call(void *context, struct kafka_call *calls, size_t count)
{
    const struct redrive_request *run = context;

    letters_call(run->request, calls, count);
    for (const struct kafka_call *call = calls; call < calls + count; call++) {
        if (call->key == API_PRODUCE) {
            audit_redriven_batch(run, call);
        }
    }
}

static void letters_failed(void *context, const char *action, const struct kafka_call *call)
{
    struct redrive_request *run = context;

    run->error = kafka_call_error(call);
    run->failure = arena_format(run->request->arena, "Cannot %s %.*s-%d", action, STRING_ARGS(call->route.name),
                                call->route.id);
}

static void letters_obstacle(void *context, const struct redrive_obstacle *obstacle)
{
    struct redrive_request *run = context;
    const struct string text = arena_copy_string(run->request->arena, string_of(obstacle->text));

    buffer_append(&run->problems, &text, sizeof(text));
}

static bool letters_proceed(void *context)
{
    const struct redrive_request *run = context;

    return request_await_quota(run->request, API_FETCH, run->deadline_ms) &&
           request_await_quota(run->request, API_PRODUCE, run->deadline_ms) && clock_now_ms() < run->deadline_ms &&
           !http_request_is_cancelled(run->request->http);
}

static enum redrive_neighbour letters_neighbour(void *context, int32_t partition, const struct record *record)
{
    const struct redrive_request *run = context;
    const struct image *image = run->request->loop.image;
    const struct string group = dead_letter_header(record, DEAD_LETTER_HEADER_GROUP);

    if (group.size == 0 || string_equal(group, run->redrive.group) ||
        !string_equal(queue_dead_letter_topic(image, group), run->redrive.letters->topic)) {
        return REDRIVE_NO_NEIGHBOUR;
    }
    const struct resolved_letters resolved = queue_resolved_letters(image, group);

    return resolved_letters_has(&resolved, partition, record) ? REDRIVE_NEIGHBOUR_RESOLVED : REDRIVE_NEIGHBOUR_PENDING;
}

static int64_t letters_now_ms(void *context UNUSED)
{
    return clock_wall_ms();
}

/* A continuation ends where the first request would have, so records that fail again meanwhile are left alone. */
static void apply_until(struct request *request, struct partition_offsets *letters, size_t count)
{
    const struct json_value *list = json_find(request->body, "until");
    const size_t given = value_count(request, list, "until", JSON_ARRAY, REDRIVE_PARTITIONS_MAX);
    const struct json_value *item = given > 0 ? list->first : NULL;

    for (size_t i = 0; list != NULL && i < count; i++) {
        const int64_t end = value_integer(request, item, "until", (struct bounds){0, INT64_MAX, 0}, OPTIONAL);

        letters[i].end = end < letters[i].end ? end : letters[i].end;
        item = item != NULL ? item->next : NULL;
    }
}

static void write_redrive(struct json_writer *json, const struct redrive_request *run, int64_t dead)
{
    const struct redrive *redrive = &run->redrive;
    bool unfinished = false;

    json_begin_object(json);
    json_member_number(json, "returned", redrive->returned);
    json_member_number(json, "empty", redrive->empty);
    json_member_number(json, "remaining", dead - redrive->deleted);
    json_name(json, "problems");
    json_begin_array(json);
    for (size_t at = 0; at < run->problems.size; at += sizeof(struct string)) {
        json_string(json, *(const struct string *)(const void *)(run->problems.data + at));
    }
    json_end_array(json);
    for (size_t i = 0; i < redrive->partition_count && redrive->returned < redrive->limit; i++) {
        unfinished = unfinished || redrive->letters[i].start < redrive->letters[i].end;
    }
    json_name(json, "until");
    json_begin_array(json);
    for (size_t i = 0; i < redrive->partition_count && unfinished; i++) {
        json_number(json, redrive->letters[i].end);
    }
    json_end_array(json);
    json_end_object(json);
}

static void run_redrive(struct redrive_request *run)
{
    struct request *request = run->request;
    struct redrive *redrive = &run->redrive;
    int64_t reasons[DEAD_REASONS] = {0};
    const int64_t dead =
        letters_are_shared(request, redrive->letters->topic)
            ? count_reasons(request, redrive->group, redrive->letters, redrive->partition_count, reasons)
            : dead_letters_count(redrive->letters, redrive->partition_count, &redrive->resolved);

    apply_until(request, redrive->letters, redrive->partition_count);
    if (request->failed) {
        return;
    }
    buffer_init(&run->problems);
    run->deadline_ms = clock_now_ms() + REDRIVE_SLICE_MS;
    const bool done = redrive_run(redrive);

    if (redrive->deleted > 0) {
        sampler_refresh(request->service->sampler);
    }
    if (done) {
        write_redrive(request->json, run, dead);
    } else {
        (void)request_check(request, run->error,
                            arena_format(request->arena,
                                         "%.*s, after returning %" PRId64 ". No dead letter is lost; trying again may "
                                         "return some twice.",
                                         STRING_ARGS(run->failure), redrive->returned));
    }
    buffer_deinit(&run->problems);
}

/* Sets the queue's partitions and dead letters, or fails the request. Each request of a long redrive does this, so it
 * must outlast a change of leaders too: a 503 is withdrawn while there is time for another attempt. */
static void find_queue(struct request *request, struct redrive *redrive)
{
    const unsigned code = request->answer->code;
    struct named_group group;

    do {
        request->failed = false;
        request->answer->code = code;
        buffer_clear(request->answer->body);
        if (queue_need(request, &group)) {
            group.unavailable = true;
            redrive->group = group.row.id;
            redrive->positions = group_positions(request, &group, &redrive->position_count);
        }
        redrive->letters =
            request->failed ? NULL : queue_find_letters(request, group.row.id, &redrive->partition_count);
    } while (request->answer->code == 503 && letters_retry(request, request->begun_ms));
}

/* A standby learns of a resolved letter late, so the active controller is asked. False if the request has failed. */
static bool find_resolved(struct request *request, struct redrive *redrive)
{
    struct string key = STRING(RESOLVED_LETTERS_KEY);
    struct describe_configs_request_resources resource = {.resource_type = CONFIG_GROUP,
                                                          .resource_name = redrive->group,
                                                          .configuration_keys = &key,
                                                          .configuration_keys_count = 1};
    const struct describe_configs_request body = {.resources = &resource, .resources_count = 1};
    const struct describe_configs_response *response = NULL;

    redrive->resolved = queue_resolved_letters(request->loop.image, redrive->group);
    do {
        if (request->loop.active >= 0) {
            const struct call *sent =
                link_add(request->link, controller_server_id(request->loop.active), API_DESCRIBE_CONFIGS, 4, &body);

            link_wait(request->link, CALL_TIMEOUT_MS);
            response = sent->response;
        }
    } while (response == NULL && letters_retry(request, request->begun_ms));
    if (response == NULL || response->results_count != 1) {
        return request_check(request, ERROR_NOT_CONTROLLER, STRING_NULL);
    }
    if (response->results->configs_count == 1) {
        redrive->resolved.list = arena_copy_string(request->arena, response->results->configs->value);
    }
    return request_check(request, response->results->error_code, response->results->error_message);
}

void redrive_dead_letters(struct request *request)
{
    static const struct redrive_ops OPS = {.obstacle = letters_obstacle, .failed = letters_failed,
                                           .now_ms = letters_now_ms, .proceed = letters_proceed,
                                           .neighbour = letters_neighbour};
    const struct string topics = body_text(request, "topics", REDRIVE_TOPICS_SIZE_MAX, OPTIONAL);
    struct redrive_request run = {
        .request = request,
        .redrive = {.runner = {.call = redrive_call, .context = &run},
                    .producer = producer_options_default(),
                    .ops = &OPS,
                    .context = &run,
                    .topics = topics,
                    .limit = body_integer(request, "count", (struct bounds){1, INT64_MAX, INT64_MAX}, OPTIONAL),
                    .records_max = LINK_RESPONSE_MAX}};
    struct redrive *redrive = &run.redrive;

    /* Letters could be returned, but not deleted. Only a redrive that has begun waits for an election. */
    if (request->loop.active < 0 && json_find(request->body, "until") == NULL) {
        (void)request_check(request, ERROR_NOT_CONTROLLER, STRING_NULL);
    }
    if (request->failed) {
        return;
    }
    struct hold *hold = request_hold(request, HOLD_REDRIVE, REDRIVES_PER_USER, REDRIVES_MAX);

    if (hold == NULL) {
        (void)request_fail(request, 429, "TOO_MANY_REQUESTS", "Other dead letters are being returned; try again.");
        return;
    }
    find_queue(request, redrive);
    struct letters_claim claim = {.topic = redrive->letters != NULL ? redrive->letters->topic : STRING_NULL,
                                  .partition = UNKNOWN};

    if (redrive->letters != NULL && request_authorize(request, ACL_READ, ACL_TOPIC, redrive->letters->topic) &&
        request_authorize(request, ACL_DELETE, ACL_TOPIC, redrive->letters->topic) &&
        request_within_quota(request, API_FETCH) && request_within_quota(request, API_PRODUCE) &&
        queue_claim_letters(request, &claim) && find_resolved(request, redrive)) {
        run_redrive(&run);
    }
    queue_release_letters(request, &claim);
    request_release(request, hold);
}
