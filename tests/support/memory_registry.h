/* A schema registry on a log in memory, which can be compacted. */
#ifndef TESTS_MEMORY_REGISTRY_H
#define TESTS_MEMORY_REGISTRY_H

#include "common/base/assert.h"
#include "common/batch/consumer.h"
#include "common/schema/registry/registry.h"

struct memory_registry {
    struct registry_state state;
    struct schema_table *table;
    struct buffer log; /* of struct record */
    struct arena arena; /* of the records and the responses */
    unsigned status;    /* of the last response */
};

static inline void memory_registry_init(struct memory_registry *registry)
{
    *registry = (struct memory_registry){.state = {.lineage = "first", .original = true},
                                         .table = schema_table_create(SCHEMA_TABLE_REGISTRY, SIZE_MAX)};
    arena_init(&registry->arena, SIZE_MAX / 2);
}

static inline void memory_registry_deinit(struct memory_registry *registry)
{
    schema_table_destroy(registry->table);
    buffer_deinit(&registry->log);
    arena_deinit(&registry->arena);
}

static inline struct string memory_registry_keep(struct memory_registry *registry, struct bytes bytes)
{
    return arena_copy_string(&registry->arena, (struct string){(const char *)bytes.data, bytes.size});
}

static inline enum consumer_verdict memory_registry_append(void *context, const struct batch_header *batch UNUSED,
                                                           const struct record *record)
{
    struct memory_registry *registry = context;
    const struct record kept = {.key = bytes_of_string(memory_registry_keep(registry, record->key)),
                                .value = bytes_of_string(memory_registry_keep(registry, record->value))};
    const enum status status = schema_table_replay(registry->table, &kept);

    ASSERT(status == STATUS_OK);
    buffer_append(&registry->log, &kept, sizeof(kept));
    return CONSUMER_MORE;
}

/* Decides a request, commits its batch, and returns the response's body. */
static inline struct string memory_registry_ask(struct memory_registry *registry, struct registry_request request)
{
    const struct consumer_limits limits = {.check_crcs = true, .offset_stop = INT64_MAX, .records_max = SIZE_MAX / 2};
    struct registry_exchange exchange;
    struct local_analyst local;
    struct consumer consumer;
    int64_t offset = 0;

    registry->state.table = registry->table;
    registry_exchange_init(&exchange, &request);
    local_analyst_init(&local);
    do {
        registry_analyze(&exchange, &local.analyst);
        registry_decide(&exchange, &registry->state);
    } while (exchange.tasks.size > 0);
    registry->status = exchange.response.status;
    const struct string body = memory_registry_keep(registry, buffer_bytes(&exchange.response.body));

    if (exchange.batch.size > 0) {
        consumer_init(&consumer);
        const enum status status = consumer_read(&consumer, bytes_of(exchange.batch.data, exchange.batch.size), &limits,
                                                 &offset, memory_registry_append, registry);

        ASSERT(status == STATUS_OK && registry->status == 200);
        consumer_deinit(&consumer);
    }
    local_analyst_deinit(&local);
    registry_exchange_deinit(&exchange);
    return body;
}

static inline struct string memory_registry_get(struct memory_registry *registry, const char *target)
{
    return memory_registry_ask(registry,
                               (struct registry_request){.method = STRING("GET"), .target = string_of(target)});
}

/* Keeps the last record of each key's bytes, without tombstones, and reads the log again. That must change nothing. */
static inline void memory_registry_compact(struct memory_registry *registry)
{
    const struct string schemas = memory_registry_get(registry, "/schemas?deleted=true");
    const struct string overview = memory_registry_get(registry, "/millrace/overview?deleted=true");
    const int32_t highest = schema_table_highest_id(registry->table);
    struct buffer log = registry->log;
    const struct record *records = (const void *)log.data;
    const size_t count = log.size / sizeof(*records);

    schema_table_destroy(registry->table);
    registry->table = schema_table_create(SCHEMA_TABLE_REGISTRY, SIZE_MAX);
    buffer_init(&registry->log);
    for (size_t i = 0; i < count; i++) {
        bool stays = records[i].value.data != NULL;

        for (size_t later = i + 1; later < count && stays; later++) {
            stays = !bytes_equal(records[i].key, records[later].key);
        }
        if (stays) {
            (void)memory_registry_append(registry, NULL, &records[i]);
        }
    }
    buffer_deinit(&log);
    const bool same = string_equal(schemas, memory_registry_get(registry, "/schemas?deleted=true")) &&
                      string_equal(overview, memory_registry_get(registry, "/millrace/overview?deleted=true"));

    ASSERT(same && highest == schema_table_highest_id(registry->table));
}

#endif
