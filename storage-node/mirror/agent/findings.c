/* See findings.h. */
#include "storage-node/mirror/agent/findings.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/memory.h"
#include "common/mirror/differences.h"
#include "common/wire/error.h"

#include <stdarg.h>
#include <stdio.h>

#define FINDING_TEXT_MAX 768

void findings_init(struct findings *findings)
{
    *findings = (struct findings){.items = NULL};
    arena_init(&findings->arena, SIZE_MAX / 2);
}

void findings_deinit(struct findings *findings)
{
    arena_deinit(&findings->arena);
    memory_free(findings->items);
    findings_init(findings);
}

static struct mirror_finding *append_finding(struct findings *findings, enum finding_kind kind, const char *name,
                                             struct string subject, const char *text)
{
    findings->items = memory_resize(findings->items, findings->count + 1, sizeof(*findings->items));
    findings->items[findings->count] =
        (struct finding){.row = {.name = string_of(name),
                                 .error = kind != FINDING_NOTICE,
                                 .subject = arena_copy_string(&findings->arena, subject),
                                 .message = arena_copy_string(&findings->arena, string_of(text)),
                                 .topic = STRING("")},
                         .kind = kind};
    return &findings->items[findings->count++].row;
}

void findings_add(struct findings *findings, enum finding_kind kind, const char *name, struct string subject,
                  const char *format, ...)
{
    char text[FINDING_TEXT_MAX];
    size_t namesakes = 0;
    va_list arguments;

    ASSERT(kind != FINDING_LOSS);
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    subject = subject.size > 0 ? subject : STRING("");
    findings->failures += kind != FINDING_NOTICE;
    for (size_t i = 0; i < findings->count; i++) {
        const struct mirror_finding *known = &findings->items[i].row;

        if (findings->items[i].kind == kind && string_is(known->name, name)) {
            namesakes++;
            if (namesakes > FINDINGS_PER_NAME ||
                (string_equal(known->subject, subject) && string_is(known->message, text))) {
                return;
            }
        }
    }
    if (namesakes == FINDINGS_PER_NAME) {
        subject = STRING("");
        (void)snprintf(text, sizeof(text), "only the first %d findings of the kind %s are shown", FINDINGS_PER_NAME,
                       name);
    }
    (void)append_finding(findings, kind, name, subject, text);
}

void findings_add_loss(struct findings *findings, struct loss loss, const char *format, ...)
{
    const struct string subject = loss.subject.size > 0 ? loss.subject : STRING("");
    const struct string name = string_of(loss.name);
    struct mirror_finding *row = NULL;
    char text[FINDING_TEXT_MAX];
    size_t namesakes = 0;
    bool known = false;
    va_list arguments;

    ASSERT(loss.size > 0);
    for (size_t i = 0; i < findings->count && !known; i++) {
        if (findings->items[i].kind == FINDING_LOSS && string_equal(findings->items[i].row.name, name)) {
            row = &findings->items[i].row;
            known = string_equal(row->subject, subject);
            namesakes++;
        }
    }
    if (!known && namesakes >= LOSSES_PER_NAME) {
        if (namesakes == LOSSES_PER_NAME) {
            row = append_finding(findings, FINDING_LOSS, loss.name, STRING(LOSS_OTHERS),
                                 "the list is cut: this entry stands for all further differences of its kind");
        }
        /* Any change among them gives another identity, and so ends an acceptance. */
        row->identity = (int64_t)((uint64_t)row->identity + hash_u64(hash_bytes(subject.data, subject.size) +
                                                                     hash_u64(loss.identity) + (uint64_t)loss.size));
        row->loss++;
        return;
    }
    row = known ? row : append_finding(findings, FINDING_LOSS, loss.name, subject, "");
    if (loss.size > row->loss) {
        va_start(arguments, format);
        (void)vsnprintf(text, sizeof(text), format, arguments);
        va_end(arguments);
        row->message = arena_copy_string(&findings->arena, string_of(text));
        row->loss = loss.size;
        row->identity = (int64_t)loss.identity;
    }
    /* A loss that concerns several topics must not be hidden by selecting one of them. */
    row->topic = loss.topic.size > 0 && (!known || string_equal(row->topic, loss.topic))
                     ? arena_copy_string(&findings->arena, loss.topic)
                     : STRING("");
}

enum finding_kind finding_kind_of(int16_t error)
{
    return kafka_error_retriable(error) || error == ERROR_INVALID_UPDATE_VERSION ? FINDING_TRANSIENT : FINDING_ERROR;
}

bool findings_are_partial(const struct findings *findings)
{
    for (size_t i = 0; i < findings->count; i++) {
        const struct finding *item = &findings->items[i];

        if (item->kind == FINDING_TRANSIENT ||
            (item->kind == FINDING_ERROR && (mirror_pattern_matches(STRING("*_unknown"), item->row.name) ||
                                             mirror_pattern_matches(STRING("*_failed"), item->row.name)))) {
            return true;
        }
    }
    return false;
}

void findings_keep_losses(struct findings *findings, const struct findings *earlier)
{
    for (size_t i = 0; i < earlier->count; i++) {
        const struct mirror_finding *row = &earlier->items[i].row;

        if (row->loss > 0) {
            const struct loss loss = {row->name.data, row->subject, row->topic, row->loss, (uint64_t)row->identity};

            findings_add_loss(findings, loss, "%.*s", STRING_ARGS(row->message));
        }
    }
}

size_t findings_apply_acceptances(struct findings *findings, const struct mirror_link *link)
{
    size_t unaccepted = 0;

    for (size_t i = 0; i < findings->count; i++) {
        struct mirror_finding *row = &findings->items[i].row;

        if (row->loss > 0) {
            row->error = !mirror_loss_is_accepted(link, row);
            unaccepted += row->error;
        }
    }
    return unaccepted;
}

void findings_copy(const struct findings *findings, bool all, struct arena *arena, struct mirror_finding *rows,
                   int32_t *count)
{
    for (size_t i = 0; i < findings->count; i++) {
        struct mirror_finding row = findings->items[i].row;

        if (all || findings->items[i].kind != FINDING_TRANSIENT) {
            row.subject = arena_copy_string(arena, row.subject);
            row.message = arena_copy_string(arena, row.message);
            row.topic = arena_copy_string(arena, row.topic);
            rows[(*count)++] = row;
        }
    }
}
