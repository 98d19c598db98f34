/* See acl_table.h. */
#include "controller/state/access/acl_table.h"

#include "common/base/endian.h"
#include "common/base/prng.h"
#include "controller/state/repeats.h"

#include "wire/create_acls.h"
#include "wire/delete_acls.h"

/* Limits of one DeleteAcls request: the ACLs that its filters select, and those that they have to examine. */
#define SELECTED_MAX 100000
#define EXAMINED_MAX ((size_t)20 * ACLS_MAX)

static struct acl acl_of(const struct create_acls_request_creations *creation)
{
    return (struct acl){.name = creation->resource_name,
                        .principal = creation->principal,
                        .host = creation->host,
                        .resource_type = creation->resource_type,
                        .pattern_type = creation->resource_pattern_type,
                        .operation = creation->operation,
                        .permission = creation->permission_type};
}

/* Equal for equal ACLs, and only for those. The strings may contain any bytes, so their sizes are part of it. */
static struct bytes key_of(const struct acl *acl, struct arena *arena)
{
    const int32_t head[] = {acl->resource_type, acl->pattern_type,       acl->operation,
                            acl->permission,    (int32_t)acl->name.size, (int32_t)acl->principal.size};
    const struct string parts[] = {{(const char *)head, sizeof(head)}, acl->name, acl->principal, acl->host};
    const size_t size = sizeof(head) + acl->name.size + acl->principal.size + acl->host.size;
    uint8_t *key = arena_need(arena, size, 1);

    for (size_t i = 0, at = 0; i < ARRAY_COUNT(parts); at += parts[i++].size) {
        memcpy(key + at, parts[i].data, parts[i].size);
    }
    return bytes_of(key, size);
}

static const enum repeat *find_repeats(const struct create_acls_request *request, struct arena *arena)
{
    struct bytes *keys = arena_need(arena, (size_t)request->creations_count, sizeof(*keys));

    for (int32_t i = 0; i < request->creations_count; i++) {
        const struct acl acl = acl_of(&request->creations[i]);

        keys[i] = acl_problem(&acl) == NULL ? key_of(&acl, arena) : bytes_of("", 0);
    }
    return repeats_find(keys, request->creations_count, arena);
}

static struct create_acls_response_results created(enum kafka_error error, const char *message)
{
    return (struct create_acls_response_results){.error_code = (int16_t)error, .error_message = string_of(message)};
}

void acl_table_create(const struct decision *decision, const struct create_acls_request *request,
                      struct create_acls_response *response)
{
    const struct acl_set *set = image_acls(decision->image);
    const enum repeat *repeats = find_repeats(request, decision->arena);
    size_t count = acl_set_count(set);
    struct prng prng;

    prng_init(&prng, decision->seed);
    create_acls_response_init(response);
    response->results_count = request->creations_count;
    response->results = arena_need(decision->arena, (size_t)request->creations_count, sizeof(*response->results));
    for (int32_t i = 0; i < request->creations_count; i++) {
        struct stored_acl stored = {.acl = acl_of(&request->creations[i])};

        if (acl_problem(&stored.acl) != NULL) {
            response->results[i] = created(ERROR_INVALID_REQUEST, acl_problem(&stored.acl));
        } else if (acl_set_has(set, &stored.acl)) {
            response->results[i] = created(ERROR_NONE, NULL);
        } else if (count + (repeats[i] == REPEAT_LATER ? 0 : 1) > ACLS_MAX) {
            response->results[i] = created(ERROR_POLICY_VIOLATION, "A cluster can have at most 500,000 ACLs.");
        } else {
            response->results[i] = created(ERROR_NONE, NULL);
            if (repeats[i] != REPEAT_LATER) {
                stored.id = decision_random_id(&prng);
                /* A link deletes ACLs with its prefix. Whoever may set it could also delete them directly. */
                if (request->id_prefix != 0) {
                    store_i64(stored.id.data, request->id_prefix);
                }
                acl_record_add(decision->records, &stored);
                count++;
            }
        }
    }
}

struct deletion {
    const struct stored_acl **selected; /* by all filters so far, with repeats */
    size_t count;
    size_t capacity;
    size_t examined;
    struct arena *arena;
};

static bool select_one(void *context, const struct stored_acl *stored)
{
    struct deletion *deletion = context;

    if (deletion->count == deletion->capacity) {
        const struct stored_acl **before = deletion->selected;

        deletion->capacity = deletion->capacity > 0 ? 2 * deletion->capacity : 16;
        deletion->selected = arena_need(deletion->arena, deletion->capacity, sizeof(const struct stored_acl *));
        for (size_t i = 0; i < deletion->count; i++) {
            deletion->selected[i] = before[i];
        }
    }
    deletion->selected[deletion->count++] = stored;
    return deletion->count <= SELECTED_MAX;
}

/* NULL, or why the filter removes nothing. */
static const char *select_by(struct deletion *deletion, const struct acl_set *set, const struct acl *filter)
{
    const size_t before = deletion->count;

    if (acl_filter_problem(filter) != NULL) {
        return acl_filter_problem(filter);
    }
    if (deletion->examined > EXAMINED_MAX) {
        return "The request has too many filters that name neither a principal nor a resource.";
    }
    deletion->examined += acl_set_select(set, filter, select_one, deletion);
    if (deletion->count > SELECTED_MAX) {
        deletion->count = before;
        return "One request can remove at most 100,000 ACLs: use narrower filters.";
    }
    return NULL;
}

static void delete_by(struct deletion *deletion, const struct acl_set *set,
                      const struct delete_acls_request_filters *wanted,
                      struct delete_acls_response_filter_results *result)
{
    const struct acl filter = {.name = wanted->resource_name_filter,
                               .principal = wanted->principal_filter,
                               .host = wanted->host_filter,
                               .resource_type = wanted->resource_type_filter,
                               .pattern_type = wanted->pattern_type_filter,
                               .operation = wanted->operation,
                               .permission = wanted->permission_type};
    const size_t first = deletion->count;

    result->error_message = string_of(select_by(deletion, set, &filter));
    result->error_code = result->error_message.data != NULL ? ERROR_INVALID_REQUEST : ERROR_NONE;
    result->matching_acls_count = (int32_t)(deletion->count - first);
    result->matching_acls = arena_need(deletion->arena, deletion->count - first, sizeof(*result->matching_acls));
    for (size_t i = first; i < deletion->count; i++) {
        const struct acl *acl = &deletion->selected[i]->acl;

        result->matching_acls[i - first] =
            (struct delete_acls_response_filter_results_matching_acls){.resource_type = acl->resource_type,
                                                                       .resource_name = acl->name,
                                                                       .pattern_type = acl->pattern_type,
                                                                       .principal = acl->principal,
                                                                       .host = acl->host,
                                                                       .operation = acl->operation,
                                                                       .permission_type = acl->permission};
    }
}

void acl_table_delete(const struct decision *decision, const struct delete_acls_request *request,
                      struct delete_acls_response *response)
{
    struct deletion deletion = {.arena = decision->arena};
    const enum repeat *repeats;
    struct bytes *ids;

    delete_acls_response_init(response);
    response->filter_results_count = request->filters_count;
    response->filter_results =
        arena_need(decision->arena, (size_t)request->filters_count, sizeof(*response->filter_results));
    for (int32_t i = 0; i < request->filters_count; i++) {
        delete_by(&deletion, image_acls(decision->image), &request->filters[i], &response->filter_results[i]);
    }
    ids = arena_need(decision->arena, deletion.count, sizeof(*ids));
    for (size_t i = 0; i < deletion.count; i++) {
        ids[i] = bytes_of(&deletion.selected[i]->id, sizeof(struct uuid));
    }
    repeats = repeats_find(ids, (int32_t)deletion.count, decision->arena);
    for (size_t i = 0; i < deletion.count; i++) {
        if (repeats[i] != REPEAT_LATER) {
            struct remove_access_control_entry_record *record =
                record_list_add(decision->records, METADATA_REMOVE_ACCESS_CONTROL_ENTRY_RECORD);

            record->id = deletion.selected[i]->id;
        }
    }
}
