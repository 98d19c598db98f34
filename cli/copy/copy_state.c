/* See copy_state.h. */
#include "cli/copy/copy_state.h"

#include "cli/client/cli.h"
#include "cli/client/replace_file.h"
#include "cli/text/text_file.h"
#include "common/base/hash.h"
#include "common/client/keys/partitioner.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define STATE_SIZE_MAX (64U << 20U)
#define STATE_MEMBER(name) {#name, offsetof(struct copy_state, name)}

struct state_member {
    const char *name;
    size_t at;
};

static const struct state_member STATE_LISTS[] = {STATE_MEMBER(source), STATE_MEMBER(target), STATE_MEMBER(former)};
static const struct state_member STATE_NUMBERS[] = {
    STATE_MEMBER(copied),        STATE_MEMBER(since_ms),    STATE_MEMBER(until_ms),    STATE_MEMBER(partitioner),
    STATE_MEMBER(places_keys),   STATE_MEMBER(partitions),  STATE_MEMBER(schema_ids),  STATE_MEMBER(lost),
    STATE_MEMBER(read_ms),       STATE_MEMBER(created),     STATE_MEMBER(creation),    STATE_MEMBER(producer_id),
    STATE_MEMBER(producer_base), STATE_MEMBER(deferred[0]), STATE_MEMBER(deferred[1]), STATE_MEMBER(producer_epoch)};

/* Creates it with its parents. NULL if no variable names a place. */
static const char *state_directory(struct arena *arena)
{
    const char *base = getenv("XDG_STATE_HOME");
    const bool named = base != NULL && base[0] == '/';

    base = named ? base : getenv("HOME");
    if (base == NULL) {
        return NULL;
    }
    const struct string path = arena_format(arena, "%s%s/millrace/copies/", base, named ? "" : "/.local/state");

    for (size_t i = 1; i < path.size; i++) {
        if (path.data[i] == '/') {
            /* A failure shows when the lock is created. */
            (void)mkdir(arena_copy_string(arena, (struct string){path.data, i}).data, 0700);
        }
    }
    return path.data;
}

bool copy_state_open(struct copy_state_file *file, struct uuid source, struct uuid target, struct bytes selection,
                     struct arena *arena)
{
    const char *directory = state_directory(arena);
    char ids[2][UUID_TEXT_SIZE + 1];

    if (directory == NULL) {
        cli_error("cannot keep the copy's checkpoint: neither XDG_STATE_HOME nor HOME is set");
        return false;
    }
    const char *stem = arena_format(arena, "%s%s", directory, uuid_format(target, ids[0])).data;
    const int lock = open(arena_format(arena, "%s.lock", stem).data, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    if (lock < 0) {
        cli_error("cannot keep the copy's checkpoint in %s: %s", directory, strerror(errno));
        cli_hint("set XDG_STATE_HOME to a directory that you may write");
        return false;
    }
    file->lock = lock;
    file->path = arena_format(arena, "%s.%s.%016" PRIx64 ".json", stem, uuid_format(source, ids[1]),
                              hash_bytes(selection.data, selection.size)).data;
    if (flock(lock, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        cli_error("another copy to this target is running");
        return false;
    }
    return true;
}

void copy_state_close(struct copy_state_file *file)
{
    if (file->lock > 0) {
        (void)close(file->lock);
    }
}

static bool read_offset_list(const struct json_value *array, struct arena *arena, struct offset_list *list)
{
    bool valid = array != NULL && array->kind == JSON_ARRAY;

    *list = (struct offset_list){0};
    for (const struct json_value *item = valid ? array->first : NULL; item != NULL; item = item->next) {
        list->count++;
    }
    list->offsets = arena_need(arena, (size_t)list->count + 1, sizeof(int64_t));
    int64_t *offset = list->offsets;

    for (const struct json_value *item = valid ? array->first : NULL; item != NULL; item = item->next, offset++) {
        valid = valid && json_integer(item, offset) == STATUS_OK && *offset >= 0;
    }
    return valid;
}

static bool parse_state(struct bytes text, struct arena *arena, struct copy_state *state)
{
    struct json_value *object = NULL;
    size_t error_at = 0;
    bool valid = json_read((struct string){(const char *)text.data, text.size}, arena, &object, &error_at) == STATUS_OK;

    for (size_t i = 0; i < ARRAY_COUNT(STATE_LISTS) && valid; i++) {
        valid = read_offset_list(json_find(object, STATE_LISTS[i].name), arena,
                                 (void *)((char *)state + STATE_LISTS[i].at));
    }
    for (size_t i = 0; i < ARRAY_COUNT(STATE_NUMBERS) && valid; i++) {
        const struct json_value *number = json_find(object, STATE_NUMBERS[i].name);

        valid = number != NULL && json_integer(number, (void *)((char *)state + STATE_NUMBERS[i].at)) == STATUS_OK;
    }
    return valid && state->partitioner >= -1 && state->partitioner < PARTITIONER_HASHES;
}

enum status copy_state_read(const struct copy_state_file *file, struct arena *arena, struct copy_state *state)
{
    struct buffer text = {0};
    const int failed = text_file_read_path(file->path, STATE_SIZE_MAX, &text);
    const bool valid = failed == 0 && parse_state(buffer_bytes(&text), arena, state);

    buffer_deinit(&text);
    if (valid || failed == ENOENT) {
        return valid ? STATUS_OK : STATUS_NOT_FOUND;
    }
    cli_error("cannot read the copy's checkpoint %s: %s", file->path,
              failed != 0 ? text_file_error(failed) : "it is damaged");
    cli_hint("to begin again, delete the target");
    return STATUS_INVALID;
}

bool copy_state_write(const struct copy_state_file *file, const struct copy_state *state)
{
    struct buffer text = {0};
    struct json_writer json;

    json_writer_init(&json, &text);
    json_begin_object(&json);
    for (size_t i = 0; i < ARRAY_COUNT(STATE_NUMBERS); i++) {
        const int64_t *number = (const void *)((const char *)state + STATE_NUMBERS[i].at);

        json_member_number(&json, STATE_NUMBERS[i].name, *number);
    }
    for (size_t i = 0; i < ARRAY_COUNT(STATE_LISTS); i++) {
        const struct offset_list *list = (const void *)((const char *)state + STATE_LISTS[i].at);

        json_name(&json, STATE_LISTS[i].name);
        json_begin_array(&json);
        for (int32_t k = 0; k < list->count; k++) {
            json_number(&json, list->offsets[k]);
        }
        json_end_array(&json);
    }
    json_end_object(&json);
    const bool written = cli_replace_file(file->path, buffer_bytes(&text), 0600);

    buffer_deinit(&text);
    return written;
}
