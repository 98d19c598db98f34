/* See name.h. */
#include "common/store/name.h"

#include "common/base/assert.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

static const char *const kind_folders[] = {[STORE_KIND_DATA] = "data/",
                                           [STORE_KIND_MANIFEST] = "manifest/",
                                           [STORE_KIND_PAGE] = "page/",
                                           [STORE_KIND_METADATA] = "cluster/metadata/"};

#define COPIES_FOLDER "cluster/copy/"

PRINTF_LIKE(2, 3) static struct store_name name_extend(struct store_name name, const char *format, ...)
{
    const size_t size = strlen(name.text);
    va_list arguments;

    va_start(arguments, format);
    const int added = vsnprintf(name.text + size, sizeof(name.text) - size, format, arguments);

    va_end(arguments);
    ASSERT(added >= 0 && size + (size_t)added < sizeof(name.text));
    return name;
}

struct store_name store_folder_of_cluster(struct uuid cluster)
{
    char text[UUID_TEXT_SIZE + 1];

    return name_extend((struct store_name){.text = ""}, "%s/", uuid_format(cluster, text));
}

struct store_name store_folder_of_copies(struct uuid cluster)
{
    return name_extend(store_folder_of_cluster(cluster), COPIES_FOLDER);
}

struct store_name store_folder_of_topic(const struct store_location *location)
{
    char text[UUID_TEXT_SIZE + 1];

    return name_extend(store_folder_of_cluster(location->cluster), "%s%s/", location->copy ? COPIES_FOLDER : "",
                       uuid_format(location->topic, text));
}

struct store_name store_folder_of_partition(const struct store_location *location)
{
    return name_extend(store_folder_of_topic(location), "%" PRId32 "/", location->partition);
}

struct store_name store_folder_of_kind(const struct store_location *location, enum store_kind kind)
{
    return name_extend(kind == STORE_KIND_METADATA ? store_folder_of_cluster(location->cluster)
                                                   : store_folder_of_partition(location),
                       "%s", kind_folders[kind]);
}

struct store_name store_name_of_marker(struct uuid cluster, struct uuid id)
{
    char text[UUID_TEXT_SIZE + 1];

    return name_extend(store_folder_of_cluster(cluster), "cluster/marker/%s", uuid_format(id, text));
}

struct store_name store_folder_of_claims(struct uuid cluster, int32_t history)
{
    return name_extend(store_folder_of_cluster(cluster), "cluster/claim/%010" PRId32 "/", history);
}

struct store_name store_name_of_claim(const struct store_name *folder, int64_t number, int64_t nonce)
{
    return name_extend(*folder, "%020" PRId64 "-%016" PRIx64, number, (uint64_t)nonce);
}

struct store_name store_name_format(const struct store_key *key)
{
    const struct store_name folder = store_folder_of_kind(&key->location, key->kind);

    ASSERT(key->epoch >= 0 && key->number >= 0);
    if (key->kind == STORE_KIND_DATA) {
        return name_extend(folder, "%020" PRId64 "-%010" PRId32 "-%016" PRIx64, key->number, key->epoch, key->random);
    }
    return name_extend(folder, "%010" PRId32 "-%020" PRId64 "-%016" PRIx64, key->epoch, key->number, key->random);
}

static bool name_take_text(struct string *rest, const char *text)
{
    const struct string prefix = string_of(text);

    if (!string_starts_with(*rest, prefix)) {
        return false;
    }
    *rest = (struct string){.data = rest->data + prefix.size, .size = rest->size - prefix.size};
    return true;
}

static bool name_take_uuid(struct string *rest, struct uuid *uuid)
{
    if (rest->size < UUID_TEXT_SIZE ||
        uuid_parse((struct string){.data = rest->data, .size = UUID_TEXT_SIZE}, uuid) != STATUS_OK) {
        return false;
    }
    *rest = (struct string){.data = rest->data + UUID_TEXT_SIZE, .size = rest->size - UUID_TEXT_SIZE};
    return name_take_text(rest, "/");
}

/* Takes digits and the separator after them. It is lenient, because the caller compares with the canonical name. */
static uint64_t name_take_number(struct string *rest, unsigned base)
{
    uint64_t number = 0;

    while (rest->size > 0) {
        const char c = *rest->data++;

        rest->size--;
        if (c == '-' || c == '/') {
            break;
        }
        number = number * base + (uint64_t)(c >= 'a' ? c - 'a' + 10 : c - '0');
    }
    return number;
}

bool store_name_parse(struct string name, struct store_key *key)
{
    struct string rest = name;

    *key = (struct store_key){.kind = STORE_KIND_METADATA};
    if (!name_take_uuid(&rest, &key->location.cluster)) {
        return false;
    }
    if (!name_take_text(&rest, kind_folders[STORE_KIND_METADATA])) {
        key->location.copy = name_take_text(&rest, COPIES_FOLDER);
        if (!name_take_uuid(&rest, &key->location.topic)) {
            return false;
        }
        key->location.partition = (int32_t)(name_take_number(&rest, 10) & INT32_MAX);
        key->kind = STORE_KIND_DATA;
        while (key->kind != STORE_KIND_PAGE && !string_starts_with(rest, string_of(kind_folders[key->kind]))) {
            key->kind++;
        }
        (void)name_take_text(&rest, kind_folders[key->kind]);
    }
    const uint64_t first = name_take_number(&rest, 10);
    const uint64_t second = name_take_number(&rest, 10);

    key->epoch = (int32_t)((key->kind == STORE_KIND_DATA ? second : first) & INT32_MAX);
    key->number = (int64_t)((key->kind == STORE_KIND_DATA ? first : second) & INT64_MAX);
    key->random = name_take_number(&rest, 16);
    return string_is(name, store_name_format(key).text);
}

bool store_name_set(struct store_name *name, struct string text)
{
    const bool valid = store_name_is_valid(text);

    *name = (struct store_name){.text = ""};
    if (valid) {
        memcpy(name->text, text.data, text.size);
    }
    return valid;
}
