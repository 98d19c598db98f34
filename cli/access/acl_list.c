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
    MEMORY_GROW(list->items, list->capacity, list->count + 1);
    list->items[list->count++] = copy;
}

void acl_list_sort(struct acl_list *list)
{
    list->count = acl_sort_unique(list->items, list->count);
}

bool acl_list_has(const struct acl_list *list, const struct acl *acl)
{
    return list->count > 0 && bsearch(acl, list->items, list->count, sizeof(*acl), acl_compare_by_principal) != NULL;
}

void acl_list_json(struct json_writer *json, const struct acl_list *list)
{
    json_name(json, "acls");
    json_begin_array(json);
    for (size_t i = 0; i < list->count; i++) {
        acl_write_json(json, &list->items[i], false);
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
