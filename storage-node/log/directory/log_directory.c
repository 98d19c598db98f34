/* Small files of a log directory, in Kafka's formats. */
#include "storage-node/log/directory/log_directory.h"

#include "common/base/buffer.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/metadata/topic_name.h"
#include "storage-node/log/directory/partition_directory.h"
#include "storage-node/log/directory/partition_files.h"
#include "storage-node/log/directory/text_fields.h"
#include "storage-node/log/segment/segment_name.h"

#include <inttypes.h>
#include <stdio.h>

#define LOCK_NAME ".lock"
#define CLEAN_NAME ".kafka_cleanshutdown"
#define LIFE_NAME ".millrace_life"
/* Not hidden, so that a copy of the directory by a shell wildcard includes it. */
#define SEAL_NAME "millrace.seal"
#define SEAL_DRAFT_NAME SEAL_NAME ".tmp"
#define SEAL_TEXT_MAX 17
#define EPOCH_NAME ".millrace_epoch"
#define REGISTRATION_NAME ".millrace_registration"
/* A disk that has just failed a sync may fail this too, and work again later. */
#define LIFE_FORGET_TRIES 8
#define SMALL_FILE_MAX 65536
#define RETIRED_DIGITS 32

static enum status small_file_read(struct disk *disk, const char *directory, const char *name, struct buffer *text)
{
    char path[DISK_PATH_MAX];
    uint8_t *data;
    size_t size;
    enum status status = path_join(directory, name, path);

    if (status == STATUS_OK) {
        status = disk_read_file(disk, path, SMALL_FILE_MAX, &data, &size);
    }
    if (status == STATUS_OK) {
        buffer_append(text, data, size);
        buffer_append(text, "\n", 1); /* so that the last line always ends */
        memory_free(data);
    }
    return status == STATUS_TOO_LARGE ? STATUS_CORRUPT : status;
}

/* Writes the file in place. Not synced. */
static enum status small_file_write(struct disk *disk, const char *directory, const char *name, const char *text)
{
    const unsigned flags = FILE_WRITE | FILE_CREATE | FILE_TRUNCATE;
    char path[DISK_PATH_MAX];
    const enum status status = path_join(directory, name, path);

    return status == STATUS_OK ? disk_write_file(disk, path, flags, bytes_of(text, strlen(text))) : status;
}

/* STATUS_OK also if there is no such file. */
static enum status small_file_remove(struct disk *disk, const char *directory, const char *name)
{
    char path[DISK_PATH_MAX];
    const enum status status = path_join(directory, name, path);

    return status == STATUS_OK ? path_remove(disk, path) : status;
}

enum status log_directory_lock(struct disk *disk, const char *directory, struct file **lock)
{
    char path[DISK_PATH_MAX];
    const enum status status = path_join(directory, LOCK_NAME, path);

    return status == STATUS_OK ? disk_lock(disk, path, lock) : status;
}

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\f' || c == '\n';
}

static struct string text_trim(struct string text)
{
    while (text.size > 0 && is_blank(text.data[0])) {
        text.data++;
        text.size--;
    }
    while (text.size > 0 && is_blank(text.data[text.size - 1])) {
        text.size--;
    }
    return text;
}

/* One "key=value" line of a properties file. False: none, a comment. */
static bool property_take(struct string line, struct string *key, struct string *value)
{
    line = text_trim(line);
    if (line.size == 0 || line.data[0] == '#' || line.data[0] == '!' || !text_take(&line, '=', key)) {
        return false;
    }
    *key = text_trim(*key);
    *value = text_trim(line);
    return true;
}

/* Copies a value without the backslashes that Java puts before some characters. False if it does not fit, or would not
 * be the same once it is written again. */
static bool property_copy(struct string value, char *into, size_t room)
{
    size_t size = 0;

    for (size_t i = 0; i < value.size; i++) {
        if (value.data[i] == '\\' && i + 1 < value.size) {
            i++;
        }
        if (size + 1 >= room || value.data[i] <= ' ' || value.data[i] == 0x7f || value.data[i] == '\\') {
            return false;
        }
        into[size++] = value.data[i];
    }
    into[size] = '\0';
    return true;
}

/* What a meta.properties has told so far. */
struct meta_seen {
    int64_t version;
    int64_t node_id;
    bool cluster;
    bool wrong;
};

static void meta_take(struct log_directory_meta *meta, struct meta_seen *seen, struct string key, struct string value)
{
    if (string_is(key, "version")) {
        seen->wrong = seen->wrong || !text_number(value, INT32_MAX, &seen->version);
    } else if (string_is(key, "node.id")) {
        seen->wrong = seen->wrong || !text_number(value, INT32_MAX, &seen->node_id);
    } else if (string_is(key, "cluster.id")) {
        seen->cluster = property_copy(value, meta->cluster_id, sizeof(meta->cluster_id));
    } else if (string_is(key, "directory.id")) {
        char id[UUID_TEXT_SIZE + 1];

        seen->wrong = seen->wrong || !property_copy(value, id, sizeof(id)) ||
                      uuid_parse(string_of(id), &meta->directory_id) != STATUS_OK;
    }
}

enum status log_directory_meta_read(struct disk *disk, const char *directory, struct log_directory_meta *meta)
{
    struct meta_seen seen = {.version = -1, .node_id = -1};
    struct string rest;
    struct string line;
    struct string key;
    struct string value;
    struct buffer text;
    enum status status;

    buffer_init(&text);
    status = small_file_read(disk, directory, META_NAME, &text);
    *meta = (struct log_directory_meta){.node_id = -1};
    rest = (struct string){(const char *)text.data, text.size};
    while (status == STATUS_OK && text_take(&rest, '\n', &line)) {
        if (property_take(line, &key, &value)) {
            meta_take(meta, &seen, key, value);
        }
    }
    buffer_deinit(&text);
    if (status != STATUS_OK) {
        return status;
    }
    if (seen.wrong || seen.version < 0) {
        return STATUS_CORRUPT;
    }
    if (seen.version != 1) {
        return STATUS_UNSUPPORTED;
    }
    meta->node_id = (int32_t)seen.node_id;
    return seen.cluster && seen.node_id >= 0 ? STATUS_OK : STATUS_CORRUPT;
}

enum status log_directory_meta_write(struct disk *disk, const char *directory, const struct log_directory_meta *meta)
{
    char path[DISK_PATH_MAX];
    char id[UUID_TEXT_SIZE + 1];
    char text[256];
    int size;
    const enum status status = path_join(directory, META_NAME, path);

    if (status != STATUS_OK) {
        return status;
    }
    size = snprintf(text, sizeof(text), "version=1\ncluster.id=%s\nnode.id=%" PRId32 "\ndirectory.id=%s\n",
                    meta->cluster_id, meta->node_id, uuid_format(meta->directory_id, id));
    return disk_replace_file(disk, path, bytes_of(text, (size_t)size));
}

/* The number behind "key": in a flat JSON object; false if there is none. */
static bool json_number(struct string text, const char *key, int64_t *number)
{
    const char *found = memmem(text.data, text.size, key, strlen(key));
    struct string rest;
    bool negative = false;
    size_t digits = 0;

    if (found == NULL) {
        return false;
    }
    rest = (struct string){found + strlen(key), text.size - (size_t)(found + strlen(key) - text.data)};
    rest = text_trim(rest);
    if (rest.size == 0 || rest.data[0] != ':') {
        return false;
    }
    rest = text_trim((struct string){rest.data + 1, rest.size - 1});
    if (rest.size > 0 && rest.data[0] == '-') {
        negative = true;
        rest.data++;
        rest.size--;
    }
    while (digits < rest.size && rest.data[digits] >= '0' && rest.data[digits] <= '9') {
        digits++;
    }
    if (!text_number((struct string){rest.data, digits}, INT64_MAX, number)) {
        return false;
    }
    *number = negative ? -*number : *number;
    return true;
}

enum status log_directory_clean_read(struct disk *disk, const char *directory, int64_t *broker_epoch)
{
    struct string text;
    struct buffer buffer;
    int64_t version;
    enum status status;

    buffer_init(&buffer);
    status = small_file_read(disk, directory, CLEAN_NAME, &buffer);
    text = text_trim((struct string){(const char *)buffer.data, buffer.size > 0 ? buffer.size - 1 : 0});
    if (status == STATUS_OK && (text.size < 2 || text.data[0] != '{' || text.data[text.size - 1] != '}' ||
                                !json_number(text, "\"version\"", &version) ||
                                !json_number(text, "\"brokerEpoch\"", broker_epoch))) {
        status = STATUS_CORRUPT;
    }
    buffer_deinit(&buffer);
    return status;
}

enum status log_directory_clean_write(struct disk *disk, const char *directory, int64_t broker_epoch)
{
    char path[DISK_PATH_MAX];
    char text[64];
    const int size = snprintf(text, sizeof(text), "{\"version\":0,\"brokerEpoch\":%" PRId64 "}", broker_epoch);
    const enum status status = path_join(directory, CLEAN_NAME, path);

    return status == STATUS_OK ? disk_replace_file(disk, path, bytes_of(text, (size_t)size)) : status;
}

enum status log_directory_clean_remove(struct disk *disk, const char *directory)
{
    const enum status status = small_file_remove(disk, directory, CLEAN_NAME);

    return status == STATUS_OK ? disk_sync_directory(disk, directory) : status;
}

static bool small_file_is(struct disk *disk, const char *directory, const char *name, const char *expected)
{
    struct buffer text;
    bool same;

    buffer_init(&text);
    same = small_file_read(disk, directory, name, &text) == STATUS_OK &&
           string_is(text_trim((struct string){(const char *)text.data, text.size}), expected);
    buffer_deinit(&text);
    return same;
}

/* The contents of a seal are the identity of its own file. False if that has none. */
static bool seal_text(struct disk *disk, const char *path, char text[SEAL_TEXT_MAX])
{
    const uint64_t identity = disk_file_identity(disk, path);

    snprintf(text, SEAL_TEXT_MAX, "%016" PRIx64, identity);
    return identity != 0;
}

static bool seal_is_broken(struct disk *disk, const char *directory)
{
    char path[DISK_PATH_MAX];
    char text[SEAL_TEXT_MAX];

    return path_join(directory, SEAL_NAME, path) == STATUS_OK && seal_text(disk, path, text) &&
           !small_file_is(disk, directory, SEAL_NAME, text);
}

static void seal_write(struct disk *disk, const char *directory)
{
    char draft[DISK_PATH_MAX];
    char path[DISK_PATH_MAX];
    char text[SEAL_TEXT_MAX];

    if (disk_file_identity(disk, directory) != 0 && path_join(directory, SEAL_DRAFT_NAME, draft) == STATUS_OK &&
        path_join(directory, SEAL_NAME, path) == STATUS_OK &&
        small_file_write(disk, directory, SEAL_DRAFT_NAME, "") == STATUS_OK && seal_text(disk, draft, text) &&
        small_file_write(disk, directory, SEAL_DRAFT_NAME, text) == STATUS_OK) {
        (void)!disk_rename(disk, draft, path);
    }
}

void log_directory_renew_seal(struct disk *disk, const char *directory)
{
    if (!seal_is_broken(disk, directory)) {
        seal_write(disk, directory);
    }
}

bool log_directory_life_goes_on(struct disk *disk, const char *directory)
{
    char life[DISK_LIFE_MAX];

    return disk_life(disk, directory, life) == STATUS_OK && small_file_is(disk, directory, LIFE_NAME, life) &&
           !seal_is_broken(disk, directory);
}

enum status log_directory_life_write(struct disk *disk, const char *directory)
{
    char life[DISK_LIFE_MAX];
    enum status status = disk_life(disk, directory, life);

    if (status == STATUS_OK) {
        seal_write(disk, directory);
        status = small_file_write(disk, directory, LIFE_NAME, life);
    }
    return status == STATUS_UNSUPPORTED ? STATUS_OK : status;
}

/* The file is "INCARNATION_ID EPOCH\n"; small_file_read adds a second newline. */
bool log_directory_registration_read(struct disk *disk, const char *directory, struct pending_registration *out)
{
    struct buffer text;
    bool complete;

    buffer_init(&text);
    complete = small_file_read(disk, directory, REGISTRATION_NAME, &text) == STATUS_OK &&
               text.size > UUID_TEXT_SIZE + 3 && text.data[text.size - 2] == '\n' &&
               uuid_parse((struct string){(const char *)text.data, UUID_TEXT_SIZE}, &out->incarnation_id) == STATUS_OK;
    if (complete) {
        const struct string epoch = {(const char *)text.data + UUID_TEXT_SIZE + 1, text.size - UUID_TEXT_SIZE - 3};

        out->previous_epoch = -1;
        complete = string_is(epoch, "-1") || text_number(epoch, INT64_MAX, &out->previous_epoch);
    }
    buffer_deinit(&text);
    return complete;
}

enum status log_directory_registration_write(struct disk *disk, const char *directory,
                                             const struct pending_registration *registration)
{
    char id[UUID_TEXT_SIZE + 1];
    char text[UUID_TEXT_SIZE + 32];

    snprintf(text, sizeof(text), "%s %" PRId64 "\n", uuid_format(registration->incarnation_id, id),
             registration->previous_epoch);
    return small_file_write(disk, directory, REGISTRATION_NAME, text);
}

enum status log_directory_registration_remove(struct disk *disk, const char *directory)
{
    return small_file_remove(disk, directory, REGISTRATION_NAME);
}

enum status log_directory_epoch_remove(struct disk *disk, const char *directory)
{
    return small_file_remove(disk, directory, EPOCH_NAME);
}

int64_t log_directory_epoch_read(struct disk *disk, const char *directory)
{
    struct buffer text;
    int64_t epoch = -1;

    buffer_init(&text);
    /* Without its own newline the number may have lost digits. */
    if (small_file_read(disk, directory, EPOCH_NAME, &text) != STATUS_OK || text.size < 2 ||
        text.data[text.size - 2] != '\n' ||
        !text_number(text_trim((struct string){(const char *)text.data, text.size}), INT64_MAX, &epoch)) {
        epoch = -1;
    }
    buffer_deinit(&text);
    return epoch;
}

enum status log_directory_epoch_write(struct disk *disk, const char *directory, int64_t broker_epoch)
{
    char path[DISK_PATH_MAX];
    char text[32];
    enum status status = path_join(directory, EPOCH_NAME, path);

    snprintf(text, sizeof(text), "%" PRId64 "\n", broker_epoch);
    /* In place, which also works on a full disk. */
    status = status == STATUS_OK ? small_file_write(disk, directory, EPOCH_NAME, text) : status;
    status = status == STATUS_OK ? disk_sync_file(disk, path) : status;
    return status == STATUS_OK ? disk_sync_directory(disk, directory) : status;
}

enum status log_directory_life_forget(struct disk *disk, const char *directory)
{
    char path[DISK_PATH_MAX];
    enum status status = path_join(directory, LIFE_NAME, path);

    if (status != STATUS_OK) {
        return status;
    }
    for (int tries = 0; tries < LIFE_FORGET_TRIES; tries++) {
        status = path_remove(disk, path);
        /* Or a byte over the text, which is in memory already: that asks nothing of the disk. */
        if (status == STATUS_OK || disk_write_file(disk, path, FILE_WRITE, bytes_of("-", 1)) == STATUS_OK) {
            return STATUS_OK;
        }
    }
    return status;
}

/* *.<32 hexadecimal digits>-delete: other people's names end in "-delete" too. NULL: it does not; else the dot. */
static const char *name_find_ending(const char *name, const char *retired)
{
    const size_t size = strlen(name);
    const size_t ending = 1 + RETIRED_DIGITS + strlen(retired);
    const char *id = name + size - ending;

    return size > ending && id[0] == '.' && strspn(id + 1, "0123456789abcdef") == RETIRED_DIGITS &&
                   strcmp(id + 1 + RETIRED_DIGITS, retired) == 0
               ? id
               : NULL;
}

static uint8_t digit_value(char digit)
{
    return (uint8_t)(digit <= '9' ? digit - '0' : digit - 'a' + 10);
}

/* TOPIC-N. False: it is no partition's name. */
static bool partition_name_parse(struct string name, struct log_directory_entry *entry)
{
    size_t dash = name.size;
    struct string digits;
    int64_t partition;

    while (dash > 0 && name.data[dash - 1] != '-') {
        dash--;
    }
    if (dash == 0) {
        return false;
    }
    digits = (struct string){name.data + dash, name.size - dash};
    entry->topic = (struct string){name.data, dash - 1};
    if (!text_number(digits, INT32_MAX, &partition) || (digits.size > 1 && digits.data[0] == '0') ||
        !topic_name_valid(entry->topic)) {
        entry->topic = STRING_NULL;
        return false;
    }
    entry->partition = (int32_t)partition;
    entry->partition_size = name.size;
    return true;
}

void log_directory_entry_parse(const char *name, struct log_directory_entry *entry)
{
    const char *future = name_find_ending(name, PARTITION_DIRECTORY_FUTURE);

    *entry = (struct log_directory_entry){.item = LOG_DIRECTORY_OTHER, .name = name, .partition = -1};
    if (future != NULL) {
        for (size_t i = 0; i < sizeof(entry->unique.data); i++) {
            entry->unique.data[i] =
                (uint8_t)(digit_value(future[1 + 2 * i]) << 4 | digit_value(future[2 + 2 * i]));
        }
        entry->item = partition_name_parse((struct string){name, (size_t)(future - name)}, entry)
                          ? LOG_DIRECTORY_FUTURE
                          : LOG_DIRECTORY_RETIRED;
    } else if (name_find_ending(name, PARTITION_DIRECTORY_DELETE) != NULL) {
        entry->item = LOG_DIRECTORY_RETIRED;
    } else if (partition_name_parse(string_of(name), entry)) {
        entry->item = LOG_DIRECTORY_PARTITION;
    }
}

struct directory_walk {
    void (*each)(void *context, const struct log_directory_entry *entry);
    void *context;
};

static void directory_name(void *context, const char *name, enum disk_kind kind)
{
    const struct directory_walk *walk = context;
    struct log_directory_entry entry;

    if (kind == DISK_DIRECTORY) {
        log_directory_entry_parse(name, &entry);
        walk->each(walk->context, &entry);
    }
}

enum status log_directory_list(struct disk *disk, const char *directory,
                               void (*each)(void *context, const struct log_directory_entry *entry), void *context)
{
    struct directory_walk walk = {.each = each, .context = context};

    return disk_list(disk, directory, directory_name, &walk);
}

static void partition_file(void *context, const char *name, enum disk_kind kind)
{
    bool *all = context;

    *all = *all && kind == DISK_FILE && partition_file_is_known(name);
}

enum status log_directory_check_partition(struct disk *disk, const char *path, bool *is_partition)
{
    *is_partition = true;
    return disk_list(disk, path, partition_file, is_partition);
}
