/* Returning or discarding one dead letter, which common/client/resolved_letters.h then lists. The copy is stored before
 * the letter is listed, so a failure may return it twice, but cannot lose it. */
#include "common/batch/dead_letter.h"
#include "common/client/dead_letter_reader.h"
#include "common/wire/error.h"
#include "controller/console/api/fetch.h"
#include "controller/console/api/groups.h"
#include "controller/console/api/handlers.h"
#include "controller/console/api/record_audit.h"
#include "controller/console/sample/queue_counts.h"
#include "wire/incremental_alter_configs.h"

enum list_operation { LIST_APPEND = 2, LIST_SUBTRACT = 3 };

struct chosen_letter {
    struct request *request;
    struct string group;
    struct string topic; /* that holds the letter */
    struct resolved_letters resolved;
    struct letters_claim claim;
    int32_t partition;
    int64_t offset;
    enum letter_outcome outcome; /* that the request wants */
    bool listed;
    bool present; /* a record has this offset */
    /* In the request's arena; null until the letter is found. */
    struct string entry;
    struct record record;
};

OUTCOME_OF_FIRST(list_outcome, incremental_alter_configs_response, responses)

/* The active controller edits the list, so concurrent requests do not overwrite each other. It refuses an entry that
 * is listed, which this controller may not know yet. */
static bool change_list(const struct chosen_letter *letter, enum list_operation operation, struct string entries,
                        bool validate_only)
{
    struct incremental_alter_configs_request_resources_configs config = {
        .name = STRING(RESOLVED_LETTERS_KEY), .config_operation = (int8_t)operation, .value = entries};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = CONFIG_GROUP, .resource_name = letter->group, .configs = &config, .configs_count = 1};
    const struct incremental_alter_configs_request body = {
        .resources = &resource, .resources_count = 1, .validate_only = validate_only};

    (void)request_change(letter->request,
                         &(struct api_call){API_INCREMENTAL_ALTER_CONFIGS, 1, true, &body, list_outcome},
                         validate_only);
    return !letter->request->failed;
}

static struct bytes copy_letter_part(struct request *request, struct bytes part)
{
    return bytes_of_string(arena_copy_string(request->arena, (struct string){(const char *)part.data, part.size}));
}

static enum consumer_verdict examine_letter(void *context, const struct batch_header *batch UNUSED,
                                            const struct record *record)
{
    struct chosen_letter *letter = context;
    struct request *request = letter->request;

    letter->present = record->offset == letter->offset;
    if (resolved_letters_has(&letter->resolved, letter->partition, record)) {
        letter->listed = true;
    } else if (record->offset == letter->offset &&
               string_equal(dead_letter_header(record, DEAD_LETTER_HEADER_GROUP), letter->group)) {
        letter->entry =
            resolved_letters_entry(&letter->resolved, letter->partition, record, letter->outcome, request->arena);
        letter->record = (struct record){.key = copy_letter_part(request, record->key),
                                         .value = copy_letter_part(request, record->value),
                                         .headers = copy_letter_part(request, record->headers)};
    }
    return CONSUMER_ENOUGH;
}

static void read_letter(struct chosen_letter *letter, const struct topic_image *topic)
{
    const struct consumer_limits limits = {
        .check_crcs = true, .offset_stop = letter->offset + 1, .records_max = LINK_RESPONSE_MAX};
    struct request *request = letter->request;
    int64_t next = letter->offset;
    struct consumer consumer;
    struct kafka_fetch fetched;
    int16_t error = request_fetch(request, topic, letter->partition, next, false, &fetched);

    consumer_init(&consumer);
    if (error == ERROR_NONE && fetched.records.size == 0) {
        error = ERROR_OFFSET_NOT_AVAILABLE;
    } else if (error == ERROR_NONE &&
               consumer_read(&consumer, fetched.records, &limits, &next, examine_letter, letter) != STATUS_OK) {
        error = ERROR_CORRUPT_MESSAGE;
    }
    (void)request_check(request, error, STRING_NULL);
    consumer_deinit(&consumer);
    kafka_fetch_deinit(&fetched);
}

/* Removes the entries whose records a truncation has taken, because folding would let them name the newer letters at
 * those offsets. A truncation takes the end of a log, so the search stops at the last entry that is still true. */
static bool drop_truncated_entries(const struct chosen_letter *letter, const struct topic_image *topic,
                                   const struct partition_offsets *log)
{
    struct request *request = letter->request;
    struct chosen_letter last = *letter;
    const struct string list = letter->resolved.list;

    if (list.size == 0) {
        return true;
    }
    char *remaining = memcpy(arena_need(request->arena, list.size, 1), list.data, list.size);

    last.resolved.list.data = remaining;
    for (;;) {
        const struct string entry = resolved_letters_last(&last.resolved, last.partition, &last.offset);

        if (entry.data == NULL || last.offset < log->start) {
            return true;
        }
        last.present = false;
        if (last.offset < log->end) {
            read_letter(&last, topic);
        }
        /* A gap, as a salvage leaves it, is no truncation, and the entry may name many letters before it. */
        const bool truncated = last.present || last.offset >= log->end;

        if (last.listed || request->failed || (truncated && !change_list(letter, LIST_SUBTRACT, entry, false))) {
            return !request->failed;
        }
        remaining[entry.data - remaining] = ':'; /* now it names nothing */
    }
}

/* Finds and claims the letter that the query names, and makes room for its entry. False if the request has failed. */
static bool choose_letter(struct request *request, enum letter_outcome outcome, struct chosen_letter *letter)
{
    *letter = (struct chosen_letter){
        .request = request,
        .outcome = outcome,
        .group = query_text(request, "id", INT16_MAX, REQUIRED),
        .partition = (int32_t)query_integer(request, "partition", (struct bounds){0, INT32_MAX, UNKNOWN}),
        .offset = query_integer(request, "offset", (struct bounds){0, INT64_MAX, UNKNOWN})};
    if (request->failed || letter->partition < 0 || letter->offset < 0) {
        return request_invalid(request, "partition and offset are required.");
    }
    size_t count = 0;
    const struct partition_offsets *rows = queue_find_letters(request, letter->group, &count);
    const struct topic_image *topic = rows != NULL ? request_topic(request, rows->topic, ACL_READ) : NULL;

    letter->claim =
        (struct letters_claim){NULL, rows != NULL ? rows->topic : STRING_NULL, letter->partition, letter->offset};
    if (topic == NULL || !request_authorize(request, ACL_DELETE, ACL_TOPIC, rows->topic) ||
        !request_within_quota(request, API_FETCH) || !queue_claim_letters(request, &letter->claim)) {
        return false;
    }
    letter->topic = rows->topic;
    letter->resolved = queue_resolved_letters(request->loop.image, letter->group);
    if ((size_t)letter->partition < count && letter->offset >= rows[letter->partition].start &&
        letter->offset < rows[letter->partition].end) {
        read_letter(letter, topic);
    }
    if (letter->listed) {
        return request_fail(request, 409, kafka_error_name(ERROR_INVALID_RECORD_STATE),
                            "This dead letter has already been returned or discarded.");
    }
    if (request->failed || letter->entry.data == NULL) {
        return request_check(request, ERROR_RESOURCE_NOT_FOUND, STRING("The queue has no dead letter at this offset."));
    }
    const struct string obsolete = resolved_letters_obsolete(&letter->resolved, rows, count, request->arena);

    return (obsolete.size == 0 || change_list(letter, LIST_SUBTRACT, obsolete, false)) &&
           drop_truncated_entries(letter, topic, &rows[letter->partition]);
}

static bool resolve_letter(const struct chosen_letter *letter)
{
    const bool done = change_list(letter, LIST_APPEND, letter->entry, false);

    sampler_refresh(letter->request->service->sampler);
    return done;
}

void discard_dead_letter(struct request *request)
{
    struct chosen_letter letter;

    if (choose_letter(request, LETTER_DISCARDED, &letter) && resolve_letter(&letter)) {
        request_audit(request, (struct audit_access){.action = "discard", .topic = letter.topic, .queue = letter.group,
                                                     .writes = true, .partition = letter.partition, .count = 1,
                                                     .offset = letter.offset});
        respond_done(request);
    }
    queue_release_letters(request, &letter.claim);
}

static bool queue_has_topic(struct request *request, struct string topic)
{
    struct named_group group;
    size_t count = 0;
    const struct lag_position *positions =
        queue_need(request, &group) ? group_positions(request, &group, &count) : NULL;

    for (size_t i = 0; positions != NULL && i < count; i++) {
        if (string_equal(positions[i].topic, topic)) {
            return true;
        }
    }
    return false;
}

static void send_copy(const struct chosen_letter *letter, struct string topic)
{
    struct request *request = letter->request;

    /* As in a redrive, the headers alone must not direct the caller's right to write. */
    request->name = topic;
    if (!string_equal(dead_letter_header(&letter->record, DEAD_LETTER_HEADER_TOPIC), topic) ||
        !queue_has_topic(request, topic)) {
        (void)request_invalid(request, "The dead letter does not come from %.*s.", STRING_ARGS(topic));
        return;
    }
    produce_in_place_of(request, &letter->record);
    if (request->failed || resolve_letter(letter)) {
        return;
    }
    request->failed = false; /* replaces the error, which would invite a second copy */
    if (request->answer->code == 409) {
        (void)request_check(request, ERROR_INVALID_RECORD_STATE,
                            STRING("The message was returned, but somebody else has returned or discarded it too."));
    } else {
        (void)request_fail(request, 503, "UNAVAILABLE",
                           "The message was returned, but its dead letter may remain: discard it.");
    }
}

void return_dead_letter(struct request *request)
{
    const struct string topic = query_text(request, "topic", TOPIC_NAME_LENGTH_MAX, OPTIONAL);
    struct chosen_letter letter;

    /* The validation keeps a user who may not list the letter from sending a copy of it. */
    if (choose_letter(request, LETTER_RETURNED, &letter) && change_list(&letter, LIST_APPEND, letter.entry, true)) {
        send_copy(&letter, topic.data != NULL ? topic : letter.group);
    }
    queue_release_letters(request, &letter.claim);
}

void member_dead_letter(struct request *request, int32_t partition, const struct record *record)
{
    static const char *const outcomes[] = {[LETTER_RETURNED] = "returned", [LETTER_DISCARDED] = "discarded"};
    const struct string group = dead_letter_header(record, DEAD_LETTER_HEADER_GROUP);
    struct json_writer *json = request->json;
    int64_t origin = 0;

    if (group.size == 0 || !string_equal(queue_dead_letter_topic(request->loop.image, group), request->name) ||
        !acl_view_allows(request->viewer.acls, ACL_DESCRIBE_CONFIGS, ACL_GROUP, group) ||
        !decimal_parse(dead_letter_header(record, DEAD_LETTER_HEADER_PARTITION), &origin)) {
        return;
    }
    const struct resolved_letters resolved = queue_resolved_letters(request->loop.image, group);
    struct string topic = dead_letter_header(record, DEAD_LETTER_HEADER_TOPIC);

    topic.size = topic.size < TEXT_MAX ? topic.size : TEXT_MAX;
    json_name(json, "dead_letter");
    json_begin_object(json);
    json_member_string(json, "queue", group);
    json_member_string(json, "topic", topic);
    json_member_number(json, "partition", origin);
    json_member_bool(json, "resolved", resolved_letters_has(&resolved, partition, record));
    json_member_text(json, "outcome", outcomes[resolved_letters_outcome(&resolved, partition, record)]);
    json_end_object(json);
}
