/* See analysis.h. A result has a flag for success, the text, the identities, the count and the findings. */
#include "common/schema/registry/analysis.h"

#include "common/base/assert.h"
#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/schema/avro/avro_rules.h"
#include "common/schema/json/json_rules.h"
#include "common/schema/protobuf/protobuf.h"
#include "common/schema/protobuf/protobuf_rules.h"
#include "common/wire/reader.h"

#include <openssl/sha.h>

struct analysis_work {
    struct analysis_question question;
    const struct schema_rules *rules;
    struct schema_file files[2][SCHEMA_FILES_MAX];
    size_t file_counts[2];
    void *parsed[2];
    struct schema_problem problem;
    struct buffer text;
    uint64_t identities[SCHEMA_IDENTITIES];
    struct schema_comparison comparison;
    size_t count;
};

void analysis_write_question(struct writer *task, const struct analysis_question *question)
{
    write_bytes(task, bytes_of(question, sizeof(*question)), false);
}

void analysis_write_files(struct writer *task, const struct schema_file *files, size_t count)
{
    write_uint32(task, (uint32_t)count);
    for (size_t i = 0; i < count; i++) {
        write_bytes(task, bytes_of_string(files[i].name), false);
        write_bytes(task, bytes_of_string(files[i].text), false);
    }
}

static struct string analysis_read_text(struct reader *in)
{
    const struct bytes bytes = read_bytes(in, false);

    return (struct string){(const char *)bytes.data, bytes.size};
}

static enum status work_parse(struct analysis_work *work, size_t index, struct reader *task)
{
    const size_t count = read_uint32(task);
    void *parsed = NULL;

    ASSERT(count > 0 && count <= SCHEMA_FILES_MAX);
    for (size_t i = 0; i < count; i++) {
        work->files[index][i].name = analysis_read_text(task);
        work->files[index][i].text = analysis_read_text(task);
    }
    work->file_counts[index] = count;
    const bool strict = index == 0 && work->question.strict;
    const enum status status = work->rules->parse(work->files[index], count, strict, &parsed, &work->problem);

    work->parsed[index] = status == STATUS_OK ? parsed : NULL;
    return status;
}

/* The hashes of several processes are compared, so they have no secret key. */
static enum status work_identify(struct analysis_work *work)
{
    enum status status = STATUS_OK;

    for (int i = 0; i < SCHEMA_IDENTITIES && status == STATUS_OK; i++) {
        uint8_t digest[SHA256_DIGEST_LENGTH];

        status = work->rules->print(work->parsed[0], SCHEMA_FORM_IDENTITY + i, &work->text, &work->problem);
        if (work->text.size == 0) {
            work->identities[i] = IDENTITY_OF_NOTHING;
            continue;
        }
        if (SHA256(work->text.data, work->text.size, digest) == NULL) {
            return schema_fail(&work->problem, STATUS_UNSUPPORTED, "OpenSSL offers no SHA-256");
        }
        work->identities[i] = (uint64_t)load_i64(digest) | 1;
        buffer_clear(&work->text);
    }
    return status;
}

static enum status work_review(struct analysis_work *work)
{
    const bool protobuf = work->question.type == SCHEMA_PROTOBUF;
    enum status status = work->rules->print(work->parsed[0], protobuf ? SCHEMA_FORM_SERIALIZED : SCHEMA_FORM_RESOLVED,
                                            &work->text, &work->problem);
    void *model = NULL;

    buffer_clear(&work->text);
    /* The rules accept more than a consumer's library does, such as a type that is not defined. */
    if (status == STATUS_OK && protobuf) {
        status = PROTOBUF_FORMAT.parse(work->files[0], work->file_counts[0], &model, &work->problem);
        PROTOBUF_FORMAT.destroy(model);
    }
    if (status == STATUS_OK) {
        status = work->rules->print(work->parsed[0], SCHEMA_FORM_RECORD_AMBIGUITY, &work->text, &work->problem);
    }
    work->count = work->text.size > 0;
    if (status == STATUS_OK && work->count == 0) {
        status = work->rules->print(work->parsed[0], SCHEMA_FORM_AMBIGUITY, &work->text, &work->problem);
    }
    return status;
}

static enum status work_compare(struct analysis_work *work)
{
    enum status status = STATUS_OK;

    work->comparison.lenient = work->question.lenient;
    if (work->question.backward) {
        work->comparison.reader_is_new = true;
        status = work->rules->compare(work->parsed[0], work->parsed[1], &work->comparison, &work->problem);
    }
    if (work->question.forward && status == STATUS_OK) {
        work->comparison.reader_is_new = false;
        status = work->rules->compare(work->parsed[1], work->parsed[0], &work->comparison, &work->problem);
    }
    work->count = work->comparison.incompatible;
    return status;
}

static enum status work_answer(struct analysis_work *work, struct reader *task)
{
    enum status status = work_parse(work, 0, task);

    if (status == STATUS_OK && work->question.kind >= ANALYSIS_COMPARE) {
        status = work_parse(work, 1, task);
    }
    if (status != STATUS_OK) {
        return status;
    }
    switch (work->question.kind) {
    case ANALYSIS_IDENTIFY:
        return work_identify(work);
    case ANALYSIS_PRINT:
        return work->rules->print(work->parsed[0], work->question.form, &work->text, &work->problem);
    case ANALYSIS_REVIEW:
        return work_review(work);
    case ANALYSIS_COMPARE:
        return work_compare(work);
    default:
        work->count = work->rules->differences(work->parsed[0], work->parsed[1], &work->problem);
        buffer_append_format(&work->text, "%s", work->problem.text);
        return STATUS_OK;
    }
}

void analysis_run(struct bytes task, struct writer *result)
{
    const struct schema_rules *formats[] = {
        [SCHEMA_AVRO] = &AVRO_RULES, [SCHEMA_PROTOBUF] = &PROTOBUF_RULES, [SCHEMA_JSON] = &JSON_SCHEMA_RULES};
    struct analysis_work *work = memory_alloc_zero(1, sizeof(*work));
    struct reader in;

    reader_init(&in, task, NULL);
    const struct bytes question = read_bytes(&in, false);

    ASSERT(question.size == sizeof(work->question));
    memcpy(&work->question, question.data, question.size);
    ASSERT(work->question.type < ARRAY_COUNT(formats));
    work->rules = formats[work->question.type];
    const bool done = work_answer(work, &in) == STATUS_OK;

    write_bool(result, done);
    write_bytes(result, done ? buffer_bytes(&work->text) : bytes_of_string(string_of(work->problem.text)), false);
    for (size_t i = 0; i < SCHEMA_IDENTITIES; i++) {
        write_int64(result, (int64_t)work->identities[i]);
    }
    write_uint32(result, (uint32_t)work->count);
    write_uint32(result, (uint32_t)work->comparison.count);
    for (size_t i = 0; i < work->comparison.count; i++) {
        const struct schema_finding *finding = &work->comparison.findings[i];

        write_bytes(result, bytes_of_string(string_of(finding->type)), false);
        write_bytes(result, bytes_of_string(string_of(finding->text)), false);
        write_bool(result, finding->warning);
    }
    for (size_t i = 0; i < ARRAY_COUNT(work->parsed) && work->parsed[i] != NULL; i++) {
        work->rules->destroy(work->parsed[i]);
    }
    buffer_deinit(&work->text);
    memory_free(work);
}

bool analysis_read(struct bytes result, struct arena *arena, struct analysis *analysis)
{
    struct reader in;

    reader_init(&in, result, NULL);
    analysis->status = read_bool(&in) ? STATUS_OK : STATUS_INVALID;
    analysis->text = arena_copy_string(arena, analysis_read_text(&in));
    for (size_t i = 0; i < SCHEMA_IDENTITIES; i++) {
        analysis->identities[i] = (uint64_t)read_int64(&in);
    }
    analysis->count = read_uint32(&in);
    const size_t count = read_uint32(&in);

    if (count > SCHEMA_FINDINGS_MAX) {
        return false;
    }
    analysis->finding_count = count;
    analysis->findings = arena_need(arena, count, sizeof(*analysis->findings));
    for (size_t i = 0; i < count; i++) {
        analysis->findings[i].type = arena_copy_string(arena, analysis_read_text(&in));
        analysis->findings[i].text = arena_copy_string(arena, analysis_read_text(&in));
        analysis->findings[i].warning = read_bool(&in);
    }
    return reader_done(&in);
}

static enum status local_analyst_run(struct schema_analyst *analyst, struct bytes task, struct bytes *result,
                                     struct schema_problem *problem UNUSED)
{
    struct local_analyst *local = CONTAINER_OF(analyst, struct local_analyst, analyst);

    writer_clear(&local->result);
    analysis_run(task, &local->result);
    *result = buffer_bytes(&local->result.buffer);
    return STATUS_OK;
}

void local_analyst_init(struct local_analyst *local)
{
    *local = (struct local_analyst){.analyst.run = local_analyst_run};
}

void local_analyst_deinit(struct local_analyst *local)
{
    writer_deinit(&local->result);
}
