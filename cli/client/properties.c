/* See properties.h. Numbers are one table; the few words are handled one by one. */
#include "cli/client/properties.h"

#include "cli/text/text.h"
#include "cli/text/times.h"
#include "common/config/properties.h"
#include "common/env/security.h"

#include <stddef.h>
#include <strings.h>

#define MS UINT64_C(1000000)

void client_properties_default(struct client_properties *properties)
{
    *properties = (struct client_properties){
        .producer = producer_options_default(),
        .acks = -1,
        .request_timeout_ms = 30000,
        .fetch_max_wait_ms = 500,
        .fetch_min_bytes = 1,
        .fetch_max_bytes = 52428800,
        .partition_max_bytes = 1048576,
        .read_committed = true,
        .check_crcs = true,
    };
}

enum number_kind { NUMBER_SIZE, NUMBER_MS, NUMBER_INT32, NUMBER_UNSIGNED };

struct number_property {
    const char *name;
    enum number_kind kind;
    size_t offset; /* in struct client_properties */
    int64_t min;
    int64_t max;
};

#define PRODUCER(member) offsetof(struct client_properties, producer.member)
#define CLIENT(member) offsetof(struct client_properties, member)

static const struct number_property numbers[] = {
    {"batch.size", NUMBER_SIZE, PRODUCER(batch_size), 0, 1 << 30},
    {"max.request.size", NUMBER_SIZE, PRODUCER(request_size_max), 1024, 1 << 30},
    {"buffer.memory", NUMBER_SIZE, PRODUCER(memory_max), 1024, INT64_MAX},
    {"linger.ms", NUMBER_MS, PRODUCER(linger_ns), 0, 3600000},
    {"retry.backoff.ms", NUMBER_MS, PRODUCER(retry_backoff_ns), 0, 3600000},
    {"delivery.timeout.ms", NUMBER_MS, PRODUCER(delivery_ns), 1, INT32_MAX},
    {"max.in.flight.requests.per.connection", NUMBER_UNSIGNED, PRODUCER(in_flight_max), 1, 5},
    {"request.timeout.ms", NUMBER_INT32, CLIENT(request_timeout_ms), 1, INT32_MAX},
    {"fetch.max.wait.ms", NUMBER_INT32, CLIENT(fetch_max_wait_ms), 0, 3600000},
    {"fetch.min.bytes", NUMBER_INT32, CLIENT(fetch_min_bytes), 1, INT32_MAX},
    {"fetch.max.bytes", NUMBER_INT32, CLIENT(fetch_max_bytes), 1, INT32_MAX},
    {"max.partition.fetch.bytes", NUMBER_INT32, CLIENT(partition_max_bytes), 1, INT32_MAX},
};

static const char *const words[] = {"acks", "enable.idempotence", "compression.type", "compression.level",
                                    "isolation.level", "check.crcs", "security.protocol"};

/* Other names of the same, by which librdkafka and kcat know them. */
static const char *const aliases[][2] = {
    {"compression.codec", "compression.type"},       {"queue.buffering.max.ms", "linger.ms"},
    {"message.timeout.ms", "delivery.timeout.ms"},   {"request.required.acks", "acks"},
    {"fetch.wait.max.ms", "fetch.max.wait.ms"},      {"fetch.message.max.bytes", "max.partition.fetch.bytes"},
    {"max.in.flight", "max.in.flight.requests.per.connection"},
};

/* Of Kafka's clients, without effect on these commands, or read elsewhere (the first nine). A '*' at the end stands
 * for any rest. */
static const char *const idle[] = {
    "bootstrap.servers", "metadata.broker.list", "client.id", "ssl.*", "sasl.*", "schema.registry.*", "basic.auth.*",
    "bearer.auth.token", "config.providers*", "allow.auto.create.topics", "auto.commit.interval.ms",
    "auto.include.jmx.reporter", "auto.offset.reset", "client.dns.lookup", "client.rack",
    "connections.max.idle.ms", "default.api.timeout.ms", "enable.auto.commit", "enable.metrics.push",
    "exclude.internal.topics", "group.*", "heartbeat.interval.ms", "interceptor.classes", "key.deserializer",
    "key.serializer", "max.block.ms", "max.poll.*", "metadata.*", "metric.reporters", "metrics.*",
    "partition.assignment.strategy", "partitioner.*", "receive.buffer.bytes", "reconnect.backoff.*", "retries",
    "retry.backoff.max.ms", "security.providers", "send.buffer.bytes", "session.timeout.ms", "socket.*",
    "transaction.timeout.ms", "value.deserializer", "value.serializer",
};
#define IDLE_READ_ELSEWHERE 9

static void number_store(struct client_properties *properties, const struct number_property *property, int64_t value)
{
    char *at = (char *)properties + property->offset;
    const size_t size = (size_t)value;
    const uint64_t ns = (uint64_t)value * MS;
    const int32_t number = (int32_t)value;
    const unsigned count = (unsigned)value;

    switch (property->kind) {
    case NUMBER_SIZE:
        memcpy(at, &size, sizeof(size));
        break;
    case NUMBER_MS:
        memcpy(at, &ns, sizeof(ns));
        break;
    case NUMBER_INT32:
        memcpy(at, &number, sizeof(number));
        break;
    case NUMBER_UNSIGNED:
        memcpy(at, &count, sizeof(count));
        break;
    }
}

static enum status bool_set(const char *value, bool *flag, const char **why)
{
    *flag = strcasecmp(value, "true") == 0;
    if (*flag || strcasecmp(value, "false") == 0) {
        return STATUS_OK;
    }
    *why = "true or false";
    return STATUS_INVALID;
}

static enum status acks_set(struct client_properties *properties, const char *value, const char **why)
{
    if (strcmp(value, "all") == 0 || strcmp(value, "-1") == 0) {
        properties->acks = -1;
    } else if (strcmp(value, "1") == 0 || strcmp(value, "0") == 0) {
        properties->acks = (int16_t)(value[0] - '0');
        /* Kafka's rule: idempotence needs acks=all, and fewer acks switch it off. */
        properties->producer.idempotent = false;
    } else {
        *why = "all, 1 or 0";
        return STATUS_INVALID;
    }
    return STATUS_OK;
}

static enum status compression_set(struct client_properties *properties, const char *value, const char **why)
{
    if (compression_parse(string_of(value), &properties->producer.compression) != STATUS_OK) {
        *why = "none, gzip, snappy, lz4 or zstd";
        return STATUS_INVALID;
    }
    properties->producer.compression_level = compression_level_default(properties->producer.compression);
    return STATUS_OK;
}

static enum status level_set(struct client_properties *properties, const char *value, const char **why)
{
    int64_t level;

    if (!integer_parse(value, &level) || level < INT32_MIN || level > INT32_MAX ||
        !compression_level_valid(properties->producer.compression, (int)level)) {
        *why = "a valid level for the codec (set compression.type first)";
        return STATUS_INVALID;
    }
    properties->producer.compression_level = (int)level;
    return STATUS_OK;
}

static enum status partitioner_set(struct client_properties *properties, const char *value, const char **why)
{
    for (enum partitioner each = 0; each < PARTITIONERS; each++) {
        if (strcmp(value, PARTITIONER_NAMES[each]) == 0) {
            properties->producer.partitioner = each;
            return STATUS_OK;
        }
    }
    *why = "murmur2_random, consistent_random, fnv1a_random, murmur2, consistent, fnv1a or random";
    return STATUS_INVALID;
}

static bool matches(const char *name, const char *pattern)
{
    const size_t size = strlen(pattern);

    return pattern[size - 1] == '*' ? strncmp(name, pattern, size - 1) == 0 : strcmp(name, pattern) == 0;
}

/* The place in `idle`, or its size. */
static size_t idle_find(const char *name)
{
    size_t i = 0;

    while (i < ARRAY_COUNT(idle) && !matches(name, idle[i])) {
        i++;
    }
    return i;
}

static const char *real_name(const char *name)
{
    for (size_t i = 0; i < ARRAY_COUNT(aliases); i++) {
        if (strcmp(name, aliases[i][0]) == 0) {
            return aliases[i][1];
        }
    }
    return name;
}

/* A plain number, or for times one with a unit. */
static bool number_parse(const char *name, const char *value, int64_t *number)
{
    const size_t size = strlen(name);

    return integer_parse(value, number) ||
           (size > 3 && strcmp(name + size - 3, ".ms") == 0 && duration_parse(value, number));
}

static enum status word_set(struct client_properties *properties, const char *name, const char *value, const char **why)
{
    if (strcmp(name, "acks") == 0) {
        return acks_set(properties, value, why);
    }
    if (strcmp(name, "compression.type") == 0) {
        return compression_set(properties, value, why);
    }
    if (strcmp(name, "compression.level") == 0) {
        return level_set(properties, value, why);
    }
    if (strcmp(name, "partitioner") == 0) {
        return partitioner_set(properties, value, why);
    }
    if (strcmp(name, "enable.idempotence") == 0) {
        return bool_set(value, &properties->producer.idempotent, why);
    }
    if (strcmp(name, "check.crcs") == 0) {
        return bool_set(value, &properties->check_crcs, why);
    }
    if (strcmp(name, "security.protocol") == 0) {
        enum security_protocol protocol;

        *why = "PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL";
        return security_protocol_parse(string_of(value), &protocol) ? STATUS_OK : STATUS_INVALID;
    }
    if (strcmp(name, "isolation.level") == 0) {
        properties->read_committed = strcmp(value, "read_committed") == 0;
        *why = "read_committed or read_uncommitted";
        return properties->read_committed || strcmp(value, "read_uncommitted") == 0 ? STATUS_OK : STATUS_INVALID;
    }
    return STATUS_NOT_FOUND;
}

enum status client_property_set(struct client_properties *properties, const char *name, const char *value,
                                const char **why, const char **nearest)
{
    const char *names[ARRAY_COUNT(numbers) + ARRAY_COUNT(words) + 1] = {NULL};
    int64_t number;

    *nearest = NULL;
    name = real_name(name);
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++) {
        names[i] = numbers[i].name;
        if (strcmp(numbers[i].name, name) != 0) {
            continue;
        }
        if (!number_parse(name, value, &number) || number < numbers[i].min || number > numbers[i].max) {
            *why = "a number in the allowed range";
            return STATUS_INVALID;
        }
        number_store(properties, &numbers[i], number);
        return STATUS_OK;
    }
    for (size_t i = 0; i < ARRAY_COUNT(words); i++) {
        names[ARRAY_COUNT(numbers) + i] = words[i];
    }
    const enum status status = word_set(properties, name, value, why);

    if (status == STATUS_NOT_FOUND && idle_find(name) < ARRAY_COUNT(idle)) {
        return STATUS_END;
    }
    if (status == STATUS_NOT_FOUND) {
        *nearest = nearest_word(name, names);
    }
    return status;
}

void client_properties_warn_of_typos(const struct property_options *given)
{
    /* The last three have no effect, but are not mistakes. */
    static const char *const names[] = {
        "bootstrap.servers", "security.protocol", "sasl.jaas.config", "sasl.mechanism", "sasl.mechanisms",
        "sasl.password", "sasl.username", "ssl.ca.location", "ssl.ca.pem", "ssl.certificate.location",
        "ssl.certificate.pem", "ssl.cipher.suites", "ssl.enabled.protocols", "ssl.endpoint.identification.algorithm",
        "ssl.key.location", "ssl.key.password", "ssl.key.pem", "ssl.keystore.certificate.chain", "ssl.keystore.key",
        "ssl.keystore.location", "ssl.keystore.password", "ssl.truststore.certificates", "ssl.truststore.location",
        "ssl.truststore.password", "security.providers", "ssl.keystore.type", "ssl.truststore.type", NULL,
    };

    for (size_t i = 0; i < given->count; i++) {
        const struct config_setting *item = &given->items[i];
        const char *nearest = nearest_word(item->name, names);

        if (nearest != NULL && strcmp(nearest, item->name) != 0) {
            cli_note("warning: %s: the property \"%s\" is ignored; did you mean %s?", item->place, item->name, nearest);
        }
    }
}

static bool only_tunes(const char *name)
{
    size_t i = 0;

    while (i < ARRAY_COUNT(numbers) && strcmp(name, numbers[i].name) != 0) {
        i++;
    }
    return i < ARRAY_COUNT(numbers) || strcmp(name, "compression.level") == 0 || strcmp(name, "partitioner") == 0;
}

static bool take_property(struct client_properties *properties, const struct config_setting *given,
                          struct buffer *unused)
{
    const char *why = "";
    const char *nearest;

    switch (client_property_set(properties, given->name, given->value, &why, &nearest)) {
    case STATUS_OK:
        return true;
    case STATUS_END:
        if (idle_find(given->name) >= IDLE_READ_ELSEWHERE) {
            buffer_append_format(unused, "%s%s", unused->size > 0 ? ", " : "", given->name);
        }
        return true;
    case STATUS_NOT_FOUND:
        /* An application's file also configures its serializers and the application itself. A probable typing mistake
         * is refused even there, and so is transactional.id, whose guarantee these commands do not give. */
        if (strcmp(given->place, "-X") != 0 && nearest == NULL && strcmp(given->name, "transactional.id") != 0) {
            buffer_append_format(unused, "%s%s", unused->size > 0 ? ", " : "",
                                 properties_key_is_stray(string_of(given->name)) ? given->place : given->name);
            return true;
        }
        cli_error("%s: unknown property \"%s\"%s%s%s", given->place, given->name,
                  nearest != NULL ? "; did you mean " : "", nearest != NULL ? nearest : "", nearest != NULL ? "?" : "");
        return false;
    default:
        /* Other clients have other ranges: librdkafka's defaults include max.in.flight=1000000. */
        if (strcmp(given->place, "-X") != 0 && only_tunes(real_name(given->name))) {
            cli_note("warning: %s: %s is ignored: \"%s\" is not %s", given->place, given->name,
                     config_setting_shown(given), why);
            return true;
        }
        cli_error("%s: %s: \"%s\" is not %s", given->place, given->name, config_setting_shown(given), why);
        return false;
    }
}

bool client_properties_read(const struct cli *cli, struct client_properties *properties)
{
    struct buffer unused;
    bool ok = true;

    client_properties_default(properties);
    buffer_init(&unused);
    for (size_t i = 0; i < cli->given.count && ok; i++) {
        const struct config_setting *property = &cli->given.items[i];
        /* An overridden property keeps its placeholders. */
        const bool unfilled = property->written == NULL && placeholders_occur(property->value);

        ok = unfilled || take_property(properties, property, &unused);
    }
    if (ok && unused.size > 0) {
        cli_note("properties ignored by this command: %.*s", (int)unused.size, (const char *)unused.data);
    }
    buffer_deinit(&unused);
    return ok;
}
