/* See findings.h. */
#include "storage-node/mirror/agent/findings.h"

#include "common/base/assert.h"
#include "common/base/map.h"
#include "common/base/memory.h"
#include "common/mirror/differences.h"
#include "common/wire/error.h"

#include <stdarg.h>
#include <stdio.h>

#define FINDING_TEXT_MAX 768

/* The findings of one kind and name. A round has few series. */
struct finding_series {
    struct finding_series *next;
    enum finding_kind kind;
    struct string name;
    struct map places; /* of struct finding_place, by the hash of the subject */
};

struct finding_place {
    struct string subject;
    struct string message; /* empty for a loss */
    size_t index;
};

void findings_init(struct findings *findings)
{
    *findings = (struct findings){.items = NULL};
    arena_init(&findings->arena, SIZE_MAX / 2);
}

void findings_deinit(struct findings *findings)
{
    for (struct finding_series *series = findings->series; series != NULL; series = series->next) {
        map_deinit(&series->places);
    }
    arena_deinit(&findings->arena);
    memory_free(findings->items);
    findings_init(findings);
}

static struct finding_series *find_series(const struct findings *findings, enum finding_kind kind, const char *name)
{
    struct finding_series *series = findings->series;

    while (series != NULL && !(series->kind == kind && string_is(series->name, name))) {
        series = series->next;
    }
    return series;
}

static struct finding_series *need_series(struct findings *findings, enum finding_kind kind, const char *name)
{
    struct finding_series *series = find_series(findings, kind, name);

    if (series == NULL) {
        series = arena_need(&findings->arena, 1, sizeof(*series));
        *series = (struct finding_series){.next = findings->series, .kind = kind, .name = string_of(name)};
        map_init(&series->places);
        findings->series = series;
    }
    return series;
}

static bool is_same_place(const void *value, const void *key)
{
    const struct finding_place *x = value;
    const struct finding_place *y = key;

    return string_equal(x->subject, y->subject) && string_equal(x->message, y->message);
}

static struct mirror_finding *find_finding(const struct findings *findings, const struct finding_series *series,
                                           struct string subject, struct string message)
{
    const struct finding_place key = {.subject = subject, .message = message};
    const struct finding_place *place =
        map_find(&series->places, hash_keyed(subject.data, subject.size), is_same_place, &key);

    return place != NULL ? &findings->items[place->index].row : NULL;
}

bool findings_have(const struct findings *findings, const struct finding *finding)
{
    const struct finding_series *series = find_series(findings, finding->kind, finding->row.name.data);

    return series != NULL && find_finding(findings, series, finding->row.subject,
                                          finding->kind == FINDING_LOSS ? STRING("") : finding->row.message) != NULL;
}

static struct mirror_finding *append_finding(struct findings *findings, struct finding_series *series,
                                             struct string subject, const char *text)
{
    struct finding_place *place = arena_need(&findings->arena, 1, sizeof(*place));

    *place = (struct finding_place){.subject = arena_copy_string(&findings->arena, subject),
                                    .message = arena_copy_string(&findings->arena, string_of(text)),
                                    .index = findings->count};
    map_insert(&series->places, hash_keyed(subject.data, subject.size), place);
    MEMORY_GROW(findings->items, findings->capacity, findings->count + 1);
    findings->items[findings->count] = (struct finding){.row = {.name = series->name,
                                                                .error = series->kind != FINDING_NOTICE,
                                                                .subject = place->subject,
                                                                .message = place->message,
                                                                .topic = STRING("")},
                                                        .kind = series->kind};
    return &findings->items[findings->count++].row;
}

void findings_add(struct findings *findings, enum finding_kind kind, const char *name, struct string subject,
                  const char *format, ...)
{
    struct finding_series *series = need_series(findings, kind, name);
    char text[FINDING_TEXT_MAX];
    va_list arguments;

    ASSERT(kind != FINDING_LOSS);
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    subject = subject.size > 0 ? subject : STRING("");
    findings->failures += kind != FINDING_NOTICE;
    if (series->places.count > FINDINGS_PER_NAME || find_finding(findings, series, subject, string_of(text)) != NULL) {
        return;
    }
    if (series->places.count == FINDINGS_PER_NAME) {
        subject = STRING("");
        (void)snprintf(text, sizeof(text), "only the first %d findings of the kind %s are shown", FINDINGS_PER_NAME,
                       name);
    }
    (void)append_finding(findings, series, subject, text);
}

void findings_add_loss(struct findings *findings, struct loss loss, const char *format, ...)
{
    const struct string subject = loss.subject.size > 0 ? loss.subject : STRING("");
    struct finding_series *series = need_series(findings, FINDING_LOSS, loss.name);
    struct mirror_finding *row = find_finding(findings, series, subject, STRING(""));
    const bool known = row != NULL;
    char text[FINDING_TEXT_MAX];
    va_list arguments;

    ASSERT(loss.size > 0);
    if (!known && series->places.count >= LOSSES_PER_NAME) {
        row = find_finding(findings, series, STRING(LOSS_OTHERS), STRING(""));
        row = row != NULL ? row : append_finding(findings, series, STRING(LOSS_OTHERS), "");
        row->message = STRING("the list is cut: this entry stands for all further differences of its kind");
        /* Any change among them gives another identity, and so ends an acceptance. */
        row->identity = (int64_t)((uint64_t)row->identity + hash_u64(hash_bytes(subject.data, subject.size) +
                                                                     hash_u64(loss.identity) + (uint64_t)loss.size));
        row->loss++;
        return;
    }
    row = known ? row : append_finding(findings, series, subject, "");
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

enum finding_kind finding_kind_of_read(int16_t error)
{
    return finding_kind_of(error) == FINDING_TRANSIENT ? FINDING_TRANSIENT : FINDING_UNREADABLE;
}

bool findings_are_partial(const struct findings *findings)
{
    for (size_t i = 0; i < findings->count; i++) {
        const struct finding *item = &findings->items[i];

        if (item->kind == FINDING_TRANSIENT || item->kind == FINDING_UNREADABLE) {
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
