/* The analyses that the decisions of one request ask for, and their results. */
#include "common/schema/registry/pass.h"

#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/wire/reader.h"

#include <stdatomic.h>

/* A pass asks for no more once its tasks have so many bytes. The next one continues. */
#define TASKS_BYTES (1U << 20)
/* Remembered for a schema that does not parse. Identities are odd. */
#define IDENTITY_INVALID 2

/* A schema's files while they are collected, depth first. */
struct file_set {
    struct schema_file files[SCHEMA_FILES_MAX];
    size_t count;
    struct string names[SCHEMA_FILES_MAX]; /* of the references that were met, finished or not */
    size_t name_count;
    size_t bytes;
};

static enum status file_set_add(struct file_set *set, const struct schema_table *table, struct string name,
                                const struct schema_definition *definition, struct schema_problem *problem)
{
    set->bytes += schema_definition_size(definition);
    if (set->bytes > SCHEMA_TEXT_MAX || set->name_count == SCHEMA_FILES_MAX) {
        return schema_fail(problem, STATUS_INVALID, "with its references, the schema exceeds %d files or %u MiB",
                           SCHEMA_FILES_MAX, SCHEMA_TEXT_MAX >> 20);
    }
    for (size_t i = 0; i < definition->reference_count; i++) {
        const struct schema_reference *reference = &definition->references[i];
        const struct schema_version *version = schema_table_version(table, reference->subject, reference->version);
        size_t met = 0;

        while (met < set->name_count && !string_equal(set->names[met], reference->name)) {
            met++;
        }
        if (met < set->name_count) {
            continue;
        }
        if (version == NULL) {
            return schema_fail(problem, STATUS_INVALID, "it refers to version %d of %.*s, which does not exist",
                               reference->version, STRING_ARGS(reference->subject));
        }
        set->names[set->name_count++] = reference->name;
        if (file_set_add(set, table, reference->name, &version->entry->definition, problem) != STATUS_OK) {
            return STATUS_INVALID;
        }
    }
    set->files[set->count++] = (struct schema_file){name, definition->text};
    return STATUS_OK;
}

static enum status task_add_schema(struct writer *task, const struct schema_table *table,
                                   const struct schema_entry *entry, struct schema_problem *problem)
{
    if (entry->definition.type == SCHEMA_UNKNOWN) {
        return schema_fail(problem, STATUS_INVALID, "its type is not AVRO, PROTOBUF or JSON");
    }
    struct file_set *set = memory_alloc_zero(1, sizeof(*set));
    const enum status status = file_set_add(set, table, STRING(""), &entry->definition, problem);

    analysis_write_files(task, set->files, set->count);
    memory_free(set);
    return status;
}

/* Tells the schemas of one request apart without reading their texts. Only the request's own has no GUID and no
 * identities, and its references may be resolved differently in the next pass. */
static uint64_t task_hash_schema(const struct schema_table *table, const struct schema_entry *entry)
{
    const struct schema_definition *definition = &entry->definition;
    uint64_t hash = hash_keyed(&definition->guid, sizeof(definition->guid)) + (entry->identities != NULL);

    hash = hash_u64(hash + ((uint64_t)definition->id << 1));
    for (size_t i = 0; i < definition->reference_count; i++) {
        const struct schema_version *version =
            schema_table_version(table, definition->references[i].subject, definition->references[i].version);

        hash = hash_u64(hash + (version != NULL ? (uint64_t)version->entry->definition.id : 0));
    }
    return hash;
}

static bool analysis_has_key(const void *value, const void *key)
{
    return ((const struct analysis *)value)->key == *(const uint64_t *)key;
}

static struct analysis *analyses_add(struct registry_exchange *exchange, uint64_t key, enum status status,
                                     const struct schema_problem *problem)
{
    struct analysis *analysis = arena_need(&exchange->results, 1, sizeof(*analysis));

    *analysis = (struct analysis){
        .key = key, .status = status, .text = arena_copy_string(&exchange->results, string_of(problem->text))};
    map_insert(&exchange->analyses, key, analysis);
    return analysis;
}

const struct analysis *pass_analyze(struct pass *pass, struct analysis_question question,
                                    const struct schema_entry *first, const struct schema_entry *second)
{
    struct registry_exchange *exchange = pass->exchange;
    struct schema_problem problem;
    struct writer task = {0};

    question.type = (uint8_t)first->definition.type;
    const uint64_t terms[] = {hash_keyed(&question, sizeof(question)), task_hash_schema(pass->table, first),
                              second != NULL ? task_hash_schema(pass->table, second) : 0};
    const uint64_t key = hash_keyed(terms, sizeof(terms));
    const struct analysis *known = map_find(&exchange->analyses, key, analysis_has_key, &key);

    if (known != NULL && known->status != STATUS_OK && known->status != STATUS_INVALID) {
        buffer_clear(&exchange->tasks);
        pass_fail(pass, REGISTRY_UNAVAILABLE, "The schema could not be examined: %s.", known->text.data);
    }
    if (pass->error != 0 || known != NULL || exchange->tasks.size >= TASKS_BYTES) {
        return pass->error == 0 ? known : NULL;
    }
    analysis_write_question(&task, &question);
    if (task_add_schema(&task, pass->table, first, &problem) != STATUS_OK ||
        (second != NULL && task_add_schema(&task, pass->table, second, &problem) != STATUS_OK)) {
        known = analyses_add(exchange, key, STATUS_INVALID, &problem);
    } else {
        uint8_t head[sizeof(key) + sizeof(uint32_t)];

        store_i64(head, (int64_t)key);
        store_u32(head + sizeof(key), (uint32_t)task.buffer.size);
        buffer_append(&exchange->tasks, head, sizeof(head));
        buffer_append(&exchange->tasks, task.buffer.data, task.buffer.size);
    }
    writer_deinit(&task);
    return known;
}

uint64_t pass_identity(struct pass *pass, const struct schema_entry *entry, enum schema_form form)
{
    const size_t index = form - SCHEMA_FORM_IDENTITY;
    const uint64_t known = entry->identities != NULL ? atomic_load(&entry->identities[index]) : 0;

    if (known != 0) {
        return known != IDENTITY_INVALID ? known : 0;
    }
    const struct analysis *analysis =
        pass_analyze(pass, (struct analysis_question){.kind = ANALYSIS_IDENTIFY}, entry, NULL);
    const bool valid = analysis != NULL && analysis->status == STATUS_OK;

    /* A schema with references may become valid when they are imported. */
    if (analysis != NULL && entry->identities != NULL && (valid || entry->definition.reference_count == 0)) {
        for (size_t i = 0; i < SCHEMA_IDENTITIES; i++) {
            atomic_store(&entry->identities[i], valid ? analysis->identities[i] : IDENTITY_INVALID);
        }
    }
    return valid ? analysis->identities[index] : 0;
}

void registry_analyze(struct registry_exchange *exchange, struct schema_analyst *analyst)
{
    enum status status = STATUS_OK;
    struct reader in;

    reader_init(&in, buffer_bytes(&exchange->tasks), NULL);
    while (status == STATUS_OK && reader_left(&in) > 0) {
        const uint64_t key = (uint64_t)read_int64(&in);
        const struct bytes task = read_bytes(&in, false);
        struct schema_problem problem = {0};
        struct bytes result = {0};

        if (map_find(&exchange->analyses, key, analysis_has_key, &key) != NULL) {
            continue;
        }
        status = analyst->run(analyst, task, &result, &problem);
        struct analysis *analysis = status != STATUS_BUSY ? analyses_add(exchange, key, status, &problem) : NULL;

        if (status == STATUS_OK && !analysis_read(result, &exchange->results, analysis)) {
            *analysis = (struct analysis){.key = key, .status = STATUS_CORRUPT, .text = STRING("the parser failed")};
        }
    }
    buffer_deinit(&exchange->tasks);
    buffer_init(&exchange->tasks);
}
