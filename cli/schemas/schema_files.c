/* See schema_files.h. */
#include "cli/schemas/schema_files.h"

#include "cli/text/text_file.h"
#include "common/config/properties.h"
#include "common/schema/protobuf/protobuf.h"

#include <unistd.h>

/* How many folders above a schema's own are searched for its imports. */
#define IMPORT_LEVELS_MAX 8

struct file_list {
    const char *option;
    struct arena *arena;
    struct schema_file *files; /* filled from the end, because the codec takes the last file for the schema */
    size_t first;
};

/* False after an error line. */
static bool add_file(struct file_list *list, struct string name, const char *path)
{
    struct buffer text;
    bool added = false;

    buffer_init(&text);
    const int failed = property_file_read(path, &text);

    if (failed != 0) {
        cli_error("--%s: cannot read %s: %s", list->option, path, text_file_error(failed));
    } else if (text.size > (size_t)PROPERTIES_FILE_MAX) {
        cli_error("--%s: %s is larger than %d KiB", list->option, path, PROPERTIES_FILE_MAX / 1024);
    } else if (list->first == 0) {
        cli_error("--%s: the schema consists of more than %d files", list->option, SCHEMA_FILES_MAX);
    } else {
        const struct string read = {(const char *)buffer_bytes(&text).data, text.size};

        list->files[--list->first] = (struct schema_file){name, arena_copy_string(list->arena, read)};
        added = true;
    }
    buffer_deinit(&text);
    return added;
}

/* An import's path starts at the root of its project, which is the schema's folder or one above it. An import that is
 * not found is left for the parser to report. */
static bool add_import(struct file_list *list, struct string name)
{
    const char *schema = list->files[SCHEMA_FILES_MAX - 1].name.data;
    const char *slash = strrchr(schema, '/');
    struct string folder = {schema, slash != NULL ? (size_t)(slash - schema) + 1 : 0};

    for (size_t i = list->first; i < SCHEMA_FILES_MAX; i++) {
        if (string_equal(list->files[i].name, name)) {
            return true;
        }
    }
    for (int level = 0; level <= IMPORT_LEVELS_MAX; level++) {
        const char *path = arena_format(list->arena, "%.*s%.*s", STRING_ARGS(folder), STRING_ARGS(name)).data;

        if (access(path, F_OK) == 0) {
            return add_file(list, name, path);
        }
        folder = arena_format(list->arena, "%.*s../", STRING_ARGS(folder));
    }
    return true;
}

bool schema_files_read(const struct cli *cli, const char *option, const char *message_option, struct arena *arena,
                       struct given_schema *given)
{
    const char *message = arguments_value(&cli->arguments, message_option);
    struct file_list list = {.option = option,
                             .arena = arena,
                             .files = arena_need(arena, SCHEMA_FILES_MAX, sizeof(*list.files)),
                             .first = SCHEMA_FILES_MAX};
    bool read = true;
    size_t at = 0;

    for (const char *path; read && (path = arguments_next(&cli->arguments, option, &at)) != NULL;) {
        read = add_file(&list, string_of(path), path);
    }
    for (size_t next = SCHEMA_FILES_MAX; read && next > list.first; next--) {
        struct string *names;
        const size_t count = protobuf_imports(list.files[next - 1].text, arena, &names);

        for (size_t i = 0; read && i < count; i++) {
            read = add_import(&list, names[i]);
        }
    }
    *given = (struct given_schema){.files = list.files + list.first,
                                   .file_count = SCHEMA_FILES_MAX - list.first,
                                   .message = string_of(message != NULL ? message : ""),
                                   .type = SCHEMA_UNKNOWN};
    if (read && message != NULL && given->file_count == 0) {
        cli_error("--%s needs --%s", message_option, option);
        return false;
    }
    return read;
}
