/* See acl_list.h. */
#include "cli/access/acl_list.h"

#include "cli/text/acl_text.h"
#include "common/base/memory.h"

#include <stdlib.h>

void acl_list_init(struct acl_list *list)
{
    *list = (struct acl_list){0};
    arena_init(&list->arena, SIZE_MAX / 2); /* command lines and responses are bounded */
}

void acl_list_deinit(struct acl_list *list)
{
    arena_deinit(&list->arena);
    memory_free(list->items);
}

void acl_list_add(struct acl_list *list, const struct acl *acl)
{
    struct acl copy = *acl;

    copy.name = arena_copy_string(&list->arena, acl->name);
    copy.principal = arena_copy_string(&list->arena, acl->principal);
    copy.host = arena_copy_string(&list->arena, acl->host);
    if (list->count == list->capacity) {
        list->capacity = 2 * list->capacity + 16;
        list->items = memory_resize(list->items, list->capacity, sizeof(*list->items));
    }
    list->items[list->count++] = copy;
}

static int compare(const void *a, const void *b)
{
    const int order = string_compare(((const struct acl *)a)->principal, ((const struct acl *)b)->principal);

    return order != 0 ? order : acl_compare(a, b);
}

void acl_list_sort(struct acl_list *list)
{
    size_t kept = 1;

    if (list->count < 2) {
        return;
    }
    qsort(list->items, list->count, sizeof(*list->items), compare);
    for (size_t i = 1; i < list->count; i++) {
        if (compare(&list->items[kept - 1], &list->items[i]) != 0) {
            list->items[kept++] = list->items[i];
        }
    }
    list->count = kept;
}

bool acl_list_has(const struct acl_list *list, const struct acl *acl)
{
    return list->count > 0 && bsearch(acl, list->items, list->count, sizeof(*list->items), compare) != NULL;
}

void acl_json(struct json_writer *json, const struct acl *acl)
{
    json_begin_object(json);
    json_member_string(json, "principal", acl->principal);
    json_member_text(json, "permission", acl_permission_name(acl->permission));
    json_member_text(json, "operation", acl_operation_name(acl->operation));
    json_member_text(json, "resource_type", acl_resource_type_name(acl->resource_type));
    json_member_text(json, "pattern_type", acl_pattern_type_name(acl->pattern_type));
    json_member_string(json, "name", acl->name);
    json_member_string(json, "host", acl->host);
    json_end_object(json);
}

void acl_list_json(struct json_writer *json, const struct acl_list *list)
{
    json_name(json, "acls");
    json_begin_array(json);
    for (size_t i = 0; i < list->count; i++) {
        acl_json(json, &list->items[i]);
    }
    json_end_array(json);
}

void acl_list_print(struct cli *cli, const struct acl_list *list)
{
    struct buffer resource;
    struct table table;

    buffer_init(&resource);
    table_init(&table, "USER PERMISSION OPERATION RESOURCE HOST");
    for (size_t i = 0; i < list->count; i++) {
        const struct acl *acl = &list->items[i];

        buffer_clear(&resource);
        acl_append_resource(&resource, acl);
        table_string(&table, acl->principal);
        table_cell(&table, "%s", acl_permission_name(acl->permission));
        table_cell(&table, "%s", acl_operation_name(acl->operation));
        table_string(&table, (struct string){(const char *)resource.data, resource.size});
        table_string(&table, acl->host);
    }
    cli_table_end(cli, &table);
    buffer_deinit(&resource);
}
