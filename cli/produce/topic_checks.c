/* See topic_checks.h. */
#include "cli/produce/topic_checks.h"

#include "cli/client/configs.h"
#include "cli/client/offsets.h"
#include "common/acl/acl.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/batch/consumer.h"
#include "common/client/fetch.h"
#include "common/wire/error.h"
#include "wire/metadata.h"

#define CHECK_RIGHTS_VERSION_MIN 8
#define CHECK_TIMEOUT_MS 2000
#define CHECK_PARTITIONS 64 /* among which one with records is sought */
#define CHECK_OFFSETS 16
#define CHECK_FETCH_BYTES 16384
#define CHECK_BATCH_BYTES_MAX (8U << 20U)

struct value_forms {
    size_t framed;
    size_t plain;
};

uint32_t topic_rights(struct produce *produce, uint32_t assumed)
{
    struct metadata_request_topics topic = {.name = produce->routes.topic};
    const struct metadata_request request = {
        .topics = &topic, .topics_count = 1, .include_topic_authorized_operations = true};
    struct reply reply;

    if (produce->rights_known) {
        return produce->rights;
    }
    (void)session_call(produce->session,
                       (struct kafka_call){.route = {.kind = KAFKA_TO_ANY_NODE},
                                           .key = API_METADATA,
                                           .version_min = CHECK_RIGHTS_VERSION_MIN,
                                           .version_max = VERSION_ANY,
                                           .request = &request,
                                           .timeout_ms = CHECK_TIMEOUT_MS},
                       &reply);
    const struct metadata_response *body = reply_body(&reply);

    produce->rights_known = body != NULL && body->topics_count == 1;
    produce->rights = produce->rights_known ? (uint32_t)body->topics->topic_authorized_operations : assumed;
    reply_deinit(&reply);
    return produce->rights;
}

static bool is_allowed(struct produce *produce, unsigned operation)
{
    return (topic_rights(produce, 0) & 1U << operation) != 0;
}

bool topic_check_settings(struct produce *produce, bool keyed)
{
    struct string keys[] = {STRING("max.message.bytes"), STRING("cleanup.policy")};
    struct server *node = is_allowed(produce, ACL_DESCRIBE_CONFIGS) ? session_find_node(produce->session) : NULL;
    struct reply reply;

    if (node == NULL) {
        return true;
    }
    const struct describe_configs_response_results *result =
        configs_describe(node, RESOURCE_TOPIC, produce->routes.topic, keys, ARRAY_COUNT(keys), &reply);
    const bool compacted = result != NULL && configs_has_policy(result, "compact");

    produce->message_size_max = result != NULL ? (size_t)int64_max(configs_number(result, keys[0].data), 0) : 0;
    reply_deinit(&reply);
    if (produce->message_size_max > 0) {
        /* Half, because compression can make random bytes larger. */
        producer_narrow_batches(&produce->producer, produce->message_size_max / 2);
    }
    if (compacted && !keyed) {
        cli_error("topic %.*s is compacted, so each record needs a key", STRING_ARGS(produce->routes.topic));
        cli_hint("name the key's column with --key-field");
        return false;
    }
    return true;
}

bool topic_fits_record(const struct produce *produce, const struct record_draft *record)
{
    const size_t limit = produce->message_size_max;
    struct batch_options options = batch_options_default();
    struct record_draft stamped = *record;
    struct batch_builder builder;

    if (limit == 0 || RECORD_BATCH_HEADER_SIZE + record_size(record, 0, 0) <= limit / 2) {
        return true;
    }
    options.compression = produce->producer.options.compression;
    options.compression_level = produce->producer.options.compression_level;
    options.context = produce->producer.compression;
    stamped.timestamp = 0;
    batch_builder_init(&builder, &options);
    const bool fits =
        batch_builder_append(&builder, &stamped) == STATUS_OK && batch_builder_finish(&builder).size <= limit;

    batch_builder_deinit(&builder);
    return fits;
}

static enum consumer_verdict count_value(void *context, const struct batch_header *batch UNUSED,
                                         const struct record *record)
{
    struct value_forms *forms = context;
    struct schema_frame frame;

    if (record->value.data != NULL) {
        *(schema_frame_read(record, RECORD_VALUE, &frame) == STATUS_OK ? &forms->framed : &forms->plain) += 1;
    }
    return CONSUMER_MORE;
}

/* With connections of its own, because a fetch over the quota would hold up the records behind it. */
static void read_last_values(struct produce *produce, const struct partition_offsets *row, struct value_forms *forms)
{
    const struct consumer_limits limits = {.offset_stop = row->end, .records_max = CHECK_BATCH_BYTES_MAX};
    struct kafka_position from = {
        .topic = row->topic, .partition = row->partition, .offset = int64_max(row->start, row->end - CHECK_OFFSETS)};
    struct cli *reader = memory_alloc(sizeof(*reader));
    struct consumer consumer;
    struct kafka_fetch fetch;

    *reader = *produce->session->cli;
    reader->session = NULL;
    if (cli_node(reader) != NULL) {
        const struct kafka_runner runner = session_runner(reader->session);

        consumer_init(&consumer);
        kafka_fetch_init(&fetch, from, (struct kafka_fetch_options){.bytes = CHECK_FETCH_BYTES});
        fetch.call.timeout_ms = CHECK_TIMEOUT_MS;
        runner.call(runner.context, &fetch.call, 1);
        if (kafka_fetch_finish(&fetch) != ERROR_NONE ||
            consumer_read(&consumer, fetch.records, &limits, &from.offset, count_value, forms) != STATUS_OK) {
            *forms = (struct value_forms){0};
        }
        kafka_fetch_deinit(&fetch);
        consumer_deinit(&consumer);
    }
    if (reader->session != NULL) {
        session_destroy(reader->session);
    }
    memory_free(reader);
}

/* Of the first partition that has records. A failure leaves the sample empty. */
static struct value_forms sample_values(struct produce *produce)
{
    const struct kafka_runner runner = session_runner(produce->session);
    struct partition_offsets rows[CHECK_PARTITIONS];
    struct value_forms forms = {0};
    size_t count = 0;

    /* A partition without a leader would delay records that go to other ones. */
    for (int32_t i = 0; i < produce->routes.partition_count && count < CHECK_PARTITIONS; i++) {
        if (produce->routes.leaders[i] >= 0) {
            rows[count++] = (struct partition_offsets){.topic = produce->routes.topic, .partition = i};
        }
    }
    runner.offsets(runner.context, (struct offsets_options){.start = true, .end = true, .timeout_ms = CHECK_TIMEOUT_MS},
                   rows, count);
    for (size_t i = 0; i < count; i++) {
        if (rows[i].start >= 0 && rows[i].end > rows[i].start) {
            read_last_values(produce, &rows[i], &forms);
            break;
        }
    }
    return forms;
}

bool topic_check_plain_json(struct produce *produce, bool even_if_empty, struct cli_schemas **schemas)
{
    if (!is_allowed(produce, ACL_READ)) {
        return true;
    }
    const struct value_forms forms = sample_values(produce);

    /* The sample comes first, because a lookup may have to read the whole topic _schemas. */
    if (forms.framed <= forms.plain && (forms.plain > 0 || !even_if_empty)) {
        return true;
    }
    *schemas = cli_schemas_open(produce->session, NULL);
    if (*schemas == NULL) {
        return false;
    }
    codec_set_topic((*schemas)->codec, produce->routes.topic);
    const bool registered = codec_topic_has_subject((*schemas)->codec, RECORD_VALUE);

    if (registered) {
        cli_error("the values would be sent as plain JSON, although the subject %.*s-value has a schema for them",
                  STRING_ARGS(produce->routes.topic));
        cli_hint("add --encode, or send them as they are with --plain-values");
    }
    return !registered;
}
