/* The metadata of tiered storage as ConfigRecords: see stored.h, and the functions of tier.h that read an image.
 *
 * A structure is one value, so that one record replaces it: a word, and then numbers, separated by spaces. */
#include "common/tier/stored.h"

#include "common/base/assert.h"
#include "common/metadata/restore.h"
#include "common/metadata/topic_name.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define NUMBER_SIZE 24
#define RESOURCE_SIZE (UUID_TEXT_SIZE + NUMBER_SIZE)
#define SUBJECT_SIZE (TOPIC_NAME_MAX + NUMBER_SIZE)
#define NOTICES_CLEARED_MAX 4000
#define NO_WORD "/" /* stands for an empty word; no topic or object has this name */

#define KEY_STORE_ID STRING("store.id")
#define KEY_OWNERSHIP STRING("ownership")
#define KEY_ADDRESSES STRING("owner.addresses")
#define KEY_BACKUP STRING("backup")
#define KEY_USED STRING(CONFIG_TIER_TOPIC_KEY)
#define KEY_UNTIERED STRING("untiered")
#define KEY_TOMBSTONE STRING("tombstone")
#define KEY_POINTER STRING("pointer")
#define KEY_UNDELETE_OFFSET STRING("undelete.offset")
#define KEY_UNDELETE_COPY STRING("undelete.copy")
#define KEY_COPIES_EXPIRY STRING("copies.expiry")
#define KEY_LOG_START STRING("log.start")
#define KEY_BACKUP_ANSWER STRING("backup.answer")
#define KEY_COPIES STRING("copies")
#define KEY_COPY_DETAILS STRING("copies.details")
#define KEY_REJECTED_COPY STRING("undelete.rejected")
#define KEY_DAMAGED_OBJECT STRING("copies.damaged")
#define KEY_FORMER_COPIES STRING("copies.former")
#define KEY_RESTORE_SOURCE STRING("restore.source")
#define KEY_RESTORED_REMOVAL STRING("restore.removal")
#define PREFIX_FORMER "former:"
#define PREFIX_CONFIG "config:"

/* The type and name of a config resource. */
struct resource {
    enum config_resource type;
    char text[RESOURCE_SIZE];
};

static struct resource cluster_resource(void)
{
    return (struct resource){.type = CONFIG_TIER_CLUSTER, .text = "cluster"};
}

static struct resource requests_resource(void)
{
    return (struct resource){.type = CONFIG_TIER_CLUSTER, .text = "backup.requests"};
}

static struct resource undeleting_resource(void)
{
    return (struct resource){.type = CONFIG_BROKER, .text = RESTORE_UNDELETING_RESOURCE};
}

static struct resource topic_resource(enum config_resource type, struct uuid topic_id)
{
    struct resource resource = {.type = type};

    uuid_format(topic_id, resource.text);
    return resource;
}

static struct resource partition_resource(struct topic_partition partition)
{
    struct resource resource = topic_resource(CONFIG_TIER_PARTITION, partition.topic_id);

    (void)snprintf(resource.text + UUID_TEXT_SIZE, NUMBER_SIZE, "/%" PRId32, partition.index);
    return resource;
}

static struct resource removals_resource(struct topic_partition partition, enum removal_list list)
{
    struct resource resource = topic_resource(CONFIG_TIER_PARTITION, partition.topic_id);

    (void)snprintf(resource.text + UUID_TEXT_SIZE, NUMBER_SIZE, "/%" PRId32 "/%s", partition.index,
                   list == REMOVALS_HELD ? "held" : "removed");
    return resource;
}

static struct resource notices_resource(enum backup_notice kind)
{
    return kind == NOTICE_DAMAGED ? (struct resource){.type = CONFIG_TIER_CLUSTER, .text = "backup.damaged"}
                                  : (struct resource){.type = CONFIG_TIER_CLUSTER, .text = "backup.given.up"};
}

/* The result points into `text`. */
static struct string notice_subject(struct string topic, int32_t partition, char text[SUBJECT_SIZE])
{
    (void)(partition >= 0 ? snprintf(text, SUBJECT_SIZE, "%.*s-%" PRId32, STRING_ARGS(topic), partition)
                          : snprintf(text, SUBJECT_SIZE, "%.*s", STRING_ARGS(topic)));
    return string_of(text);
}

/* --- reading --- */

static struct string get(const struct image *image, struct resource resource, struct string key)
{
    return image_config(image, resource.type, string_of(resource.text), key);
}

/* Entry `index` of those whose keys begin with `prefix`, without the prefix. */
static bool get_listed(const struct image *image, struct resource resource, const char *prefix, size_t index,
                       struct config_image *entry)
{
    const struct string name = string_of(resource.text);
    const size_t count = image_config_count(image, resource.type, name);
    const size_t size = strlen(prefix);

    for (size_t i = 0; i < count; i++) {
        *entry = image_config_at(image, resource.type, name, i);
        if (string_starts_with(entry->name, string_of(prefix)) && index-- == 0) {
            entry->name = (struct string){entry->name.data + size, entry->name.size - size};
            return true;
        }
    }
    return false;
}

static struct string take_word(struct string *rest)
{
    const char *space = rest->size > 0 ? memchr(rest->data, ' ', rest->size) : NULL;
    const struct string word = {rest->data, space != NULL ? (size_t)(space - rest->data) : rest->size};

    *rest = space != NULL ? (struct string){space + 1, rest->size - word.size - 1} : STRING("");
    return word.size == 0 || string_is(word, NO_WORD) ? STRING("") : word;
}

static int64_t take_number(struct string *rest)
{
    const struct string word = take_word(rest);
    char digits[NUMBER_SIZE];

    (void)snprintf(digits, sizeof(digits), "%.*s", STRING_ARGS(word));
    return strtoll(digits, NULL, 10);
}

static struct uuid id_of(struct string text)
{
    struct uuid id;

    return text.data != NULL && uuid_parse(text, &id) == STATUS_OK ? id : UUID_ZERO;
}

struct uuid tier_store_id(const struct image *image)
{
    return id_of(get(image, cluster_resource(), KEY_STORE_ID));
}

struct tier_ownership tier_ownership_of(const struct image *image)
{
    struct string value = get(image, cluster_resource(), KEY_OWNERSHIP);
    struct tier_ownership ownership = {.guest_folder = id_of(take_word(&value))};

    ownership.role = (enum tier_role)take_number(&value);
    ownership.claim.number = take_number(&value);
    ownership.claim.nonce = take_number(&value);
    ownership.confirmed_offset = take_number(&value);
    ownership.generation = (int32_t)take_number(&value);
    ownership.accepts_loss = take_number(&value) != 0;
    ownership.request = (int8_t)take_number(&value);
    ownership.refused = take_number(&value) != 0;
    ownership.backup_base = take_number(&value);
    ownership.grace_ms = take_number(&value);
    ownership.contested = take_number(&value) != 0;
    if (take_number(&value) != 0 && !ownership.contested) {
        ownership.grace_ms = 0; /* release 0.5.0 also began a period after a reboot, and marked it here */
    }
    ownership.store_address = (uint32_t)take_number(&value);
    ownership.takeover_ms = take_number(&value);
    return ownership;
}

struct tier_backup_state tier_backup_state_of(const struct image *image)
{
    struct string value = get(image, cluster_resource(), KEY_BACKUP);
    struct tier_backup_state state;

    state.request_offset = take_number(&value);
    state.stored_offset = take_number(&value);
    state.taken_ms = take_number(&value);
    state.interval_ms = take_number(&value);
    return state;
}

struct backup_request tier_backup_request_of(const struct image *image, struct uuid topic_id)
{
    char id[UUID_TEXT_SIZE + 1];
    struct string value = get(image, requests_resource(), string_of(uuid_format(topic_id, id)));
    struct backup_request request = {0};

    if (value.data != NULL) {
        request.offset = take_number(&value);
        request.requested_ms = take_number(&value);
    }
    return request;
}

struct uuid tier_backup_requested_at(const struct image *image, size_t index)
{
    const struct resource resource = requests_resource();
    const struct string name = string_of(resource.text);

    return index < image_config_count(image, resource.type, name)
               ? id_of(image_config_at(image, resource.type, name, index).name)
               : UUID_ZERO;
}

enum backup_outcome tier_backup_outcome(const struct image *image, struct topic_partition partition, int64_t request)
{
    struct string value = get(image, partition_resource(partition), KEY_BACKUP_ANSWER);

    return take_number(&value) >= request ? (enum backup_outcome)take_number(&value) : BACKUP_PENDING;
}

/* Adds the copies of a stored list, which are older than those in `list`. */
static void take_copies(struct string value, struct copy_list *list)
{
    if (value.data == NULL) {
        return;
    }
    const int64_t current_ms = take_number(&value);
    const int64_t oldest_ms = take_number(&value);

    while (value.size > 0) {
        struct tier_copy copy = {.written_ms = take_number(&value)};

        copy.records = take_number(&value);
        copy_list_add(list, copy);
    }
    list->current_ms = list->current_ms > 0 ? list->current_ms : current_ms;
    list->oldest_ms = oldest_ms;
}

/* Release 0.7.0 replaces a list and leaves its details, so they count only if they have the list's time. */
static void take_copy_details(struct string value, struct copy_list *list)
{
    if (value.data == NULL || take_number(&value) != list->current_ms) {
        return;
    }
    list->policy = take_number(&value);
    list->policy_ms = take_number(&value);
    for (int32_t i = 0; i < list->count; i++) {
        list->copies[i].bytes = take_number(&value);
        (void)take_word(&value); /* unused */
    }
    list->end_offset = take_number(&value);
}

struct copy_list tier_copy_list(const struct image *image, struct topic_partition partition)
{
    struct copy_list list = {0};

    take_copies(get(image, partition_resource(partition), KEY_COPIES), &list);
    take_copy_details(get(image, partition_resource(partition), KEY_COPY_DETAILS), &list);
    list.own_count = list.count;
    if (tier_kept_copies_expiry(image, partition.topic_id) >= 0) {
        take_copies(get(image, partition_resource(partition), KEY_FORMER_COPIES), &list);
    }
    return list;
}

int64_t tier_reported_copy_ms(const struct image *image, struct topic_partition partition)
{
    struct string value = get(image, partition_resource(partition), KEY_COPIES);

    return take_number(&value);
}

static struct removal removal_of(struct string value)
{
    const int64_t cause = take_number(&value);
    struct removal removal = {.cause = (enum removal_cause)(cause > 0 && cause < REMOVAL_CAUSES ? cause : 0)};

    removal.time_ms = take_number(&value);
    removal.start = take_number(&value);
    removal.end = take_number(&value);
    removal.lost = take_number(&value);
    removal.urgent = take_number(&value) != 0;
    removal.listed_ms = take_number(&value);
    removal.backup_ms = take_number(&value);
    removal.bytes = take_number(&value);
    removal.cut_epoch = (int32_t)take_number(&value);
    removal.gone = take_number(&value) != 0;
    removal.damaged = take_number(&value) != 0;
    return removal;
}

bool tier_removal_at(const struct image *image, struct topic_partition partition, enum removal_list list, size_t index,
                     struct removal *removal)
{
    const struct resource resource = removals_resource(partition, list);
    const struct string name = string_of(resource.text);

    if (index >= image_config_count(image, resource.type, name)) {
        return false;
    }
    *removal = removal_of(image_config_at(image, resource.type, name, index).value);
    return true;
}

bool tier_restored_removal(const struct image *image, struct topic_partition partition, struct removal *removal)
{
    const struct string value = get(image, partition_resource(partition), KEY_RESTORED_REMOVAL);

    *removal = removal_of(value);
    return value.data != NULL;
}

size_t tier_notice_count(const struct image *image, enum backup_notice kind)
{
    const struct resource resource = notices_resource(kind);

    return image_config_count(image, resource.type, string_of(resource.text));
}

struct config_image tier_notice_at(const struct image *image, enum backup_notice kind, size_t index)
{
    const struct resource resource = notices_resource(kind);

    return image_config_at(image, resource.type, string_of(resource.text), index);
}

struct string tier_notice_of(const struct image *image, enum backup_notice kind, struct string topic, int32_t partition)
{
    char subject[SUBJECT_SIZE];

    return get(image, notices_resource(kind), notice_subject(topic, partition, subject));
}

struct restore_source tier_restore_source(const struct image *image, struct uuid topic_id)
{
    struct string value = get(image, topic_resource(CONFIG_TIER_TOPIC, topic_id), KEY_RESTORE_SOURCE);
    struct restore_source source = {.topic_id = id_of(take_word(&value))};

    source.before_ms = take_number(&value);
    source.request_id = take_number(&value);
    source.of_removal = take_number(&value) != 0;
    if (!uuid_is_zero(source.topic_id) && !tier_was_used(image, source.topic_id)) {
        const struct uuid successor = tier_successor(image, source.topic_id);

        source.topic_id = uuid_is_zero(successor) ? source.topic_id : successor;
    }
    return source;
}

int32_t tier_history(const struct image *image)
{
    return (int32_t)(image_history_id(image) & INT32_MAX);
}

struct string tier_owner_addresses(const struct image *image)
{
    return get(image, cluster_resource(), KEY_ADDRESSES);
}

bool tier_was_turned_off(const struct image *image, struct uuid topic_id)
{
    return get(image, topic_resource(CONFIG_TIER_TOPIC, topic_id), KEY_UNTIERED).data != NULL;
}

bool tier_was_used(const struct image *image, struct uuid topic_id)
{
    return get(image, topic_resource(CONFIG_TIER_TOPIC, topic_id), KEY_USED).data != NULL;
}

struct uuid tier_former_id_at(const struct image *image, struct uuid topic_id, size_t index)
{
    struct config_image entry;

    return get_listed(image, topic_resource(CONFIG_TIER_TOPIC, topic_id), PREFIX_FORMER, index, &entry)
               ? id_of(entry.name)
               : UUID_ZERO;
}

/* The result points into `key`. */
static struct string former_key(struct uuid former_id, char key[RESOURCE_SIZE])
{
    char id[UUID_TEXT_SIZE + 1];

    (void)snprintf(key, RESOURCE_SIZE, PREFIX_FORMER "%s", uuid_format(former_id, id));
    return string_of(key);
}

struct uuid tier_successor(const struct image *image, struct uuid former_id)
{
    const size_t count = image_config_resource_count(image, CONFIG_TIER_TOPIC);
    char text[RESOURCE_SIZE];
    const struct string key = former_key(former_id, text);

    for (size_t i = 0; i < count; i++) {
        const struct string topic_id = image_config_resource_at(image, CONFIG_TIER_TOPIC, i);

        if (image_config(image, CONFIG_TIER_TOPIC, topic_id, key).data != NULL) {
            return id_of(topic_id);
        }
    }
    return UUID_ZERO;
}

bool tier_pointer_find(const struct image *image, struct topic_partition partition, struct tier_pointer *pointer)
{
    struct string value = get(image, partition_resource(partition), KEY_POINTER);

    tier_pointer_init(pointer);
    if (value.data == NULL) {
        return false;
    }
    pointer->manifest = take_word(&value);
    pointer->sequence = take_number(&value);
    pointer->start_offset = take_number(&value);
    pointer->end_offset = take_number(&value);
    pointer->last_epoch = (int32_t)take_number(&value);
    pointer->bytes = take_number(&value);
    pointer->max_timestamp = take_number(&value);
    pointer->first_timestamp = take_number(&value);
    pointer->garbage_ms = take_number(&value);
    pointer->restore_offset = take_number(&value);
    pointer->garbage_removed = (int32_t)take_number(&value);
    pointer->open_count = (int32_t)take_number(&value);
    pointer->has_producers = take_number(&value) != 0;
    pointer->generation = (int32_t)take_number(&value);
    pointer->lost_offsets = take_number(&value);
    pointer->lost_start = take_number(&value);
    pointer->lost_end = take_number(&value);
    return pointer->manifest.size > 0;
}

int64_t tier_undelete_offset(const struct image *image, struct topic_partition partition)
{
    struct string value = get(image, partition_resource(partition), KEY_UNDELETE_OFFSET);

    return value.data == NULL && tier_is_undeleting(image, partition.topic_id) ? -1 : take_number(&value);
}

int64_t tier_kept_copies_expiry(const struct image *image, struct uuid topic_id)
{
    struct string value = get(image, topic_resource(CONFIG_TIER_TOPIC, topic_id), KEY_COPIES_EXPIRY);

    return value.data != NULL ? take_number(&value) : -1;
}

struct uuid tier_used_at(const struct image *image, size_t index)
{
    return index < image_config_resource_count(image, CONFIG_TIER_TOPIC)
               ? id_of(image_config_resource_at(image, CONFIG_TIER_TOPIC, index))
               : UUID_ZERO;
}

bool tier_is_undeleting(const struct image *image, struct uuid topic_id)
{
    char id[UUID_TEXT_SIZE + 1];

    return get(image, undeleting_resource(), string_of(uuid_format(topic_id, id))).data != NULL;
}

const struct topic_image *tier_undeleting_at(const struct image *image, size_t index)
{
    struct config_image entry;

    return get_listed(image, undeleting_resource(), "", index, &entry) ? image_topic_by_id(image, id_of(entry.name))
                                                                       : NULL;
}

bool tier_undeleted_has_copy(const struct image *image, struct topic_partition partition)
{
    return get(image, partition_resource(partition), KEY_UNDELETE_COPY).data != NULL;
}

int64_t tier_undeleted_copy_end(const struct image *image, struct topic_partition partition)
{
    return tier_undeleted_has_copy(image, partition) ? tier_undelete_offset(image, partition) : 0;
}

struct chosen_copy tier_chosen_copy(const struct image *image, struct topic_partition partition)
{
    struct string value = get(image, partition_resource(partition), KEY_UNDELETE_COPY);
    struct chosen_copy chosen = {0};

    (void)take_word(&value); /* the name */
    (void)take_word(&value); /* the first offset */
    chosen.written_ms = take_number(&value);
    chosen.skipped = take_number(&value) != 0;
    chosen.records = value.size > 0 ? take_number(&value) : -1;
    chosen.bytes = value.size > 0 ? take_number(&value) : -1;
    chosen.undecided = (int32_t)take_number(&value);
    for (size_t i = 0; i < UNDECIDED_NAMED_MAX; i++) {
        chosen.producer_ids[i] = take_number(&value);
    }
    return chosen;
}

struct rejected_copy tier_rejected_copy(const struct image *image, struct topic_partition partition)
{
    struct string value = get(image, partition_resource(partition), KEY_REJECTED_COPY);
    struct rejected_copy rejected = {.written_ms = take_number(&value)};

    rejected.object = take_number(&value);
    return rejected;
}

int64_t tier_damaged_object(const struct image *image, struct topic_partition partition)
{
    struct string value = get(image, partition_resource(partition), KEY_DAMAGED_OBJECT);

    return take_number(&value);
}

struct restored_partition tier_download(const struct image *image, struct topic_partition partition)
{
    struct restored_partition download = image_restored_partition(image, partition);
    struct string value = get(image, partition_resource(partition), KEY_UNDELETE_COPY);

    if (download.copy.size == 0 && value.data != NULL && tier_is_undeleting(image, partition.topic_id)) {
        download.copy = take_word(&value);
        download.first_offset = take_number(&value);
        download.end_offset = tier_undelete_offset(image, partition);
    }
    return download;
}

struct log_start tier_log_start(const struct image *image, struct topic_partition partition)
{
    struct string value = get(image, partition_resource(partition), KEY_LOG_START);
    struct log_start start;

    start.leader_epoch = (int32_t)take_number(&value);
    start.offset = take_number(&value);
    return start;
}

bool tier_resource_partition(enum config_resource type, struct string resource, struct topic_partition *partition)
{
    if ((type != CONFIG_TIER_TOPIC && type != CONFIG_TIER_TOMBSTONE && type != CONFIG_TIER_PARTITION) ||
        resource.size < UUID_TEXT_SIZE) {
        return false;
    }
    *partition = (struct topic_partition){id_of((struct string){resource.data, UUID_TEXT_SIZE}), -1};
    if (resource.size > UUID_TEXT_SIZE) {
        struct string number = {resource.data + UUID_TEXT_SIZE + 1, resource.size - UUID_TEXT_SIZE - 1};

        partition->index = (int32_t)take_number(&number);
    }
    return true;
}

size_t tier_tombstone_count(const struct image *image)
{
    return image_config_resource_count(image, CONFIG_TIER_TOMBSTONE);
}

bool tier_tombstone_at(const struct image *image, size_t index, struct tier_tombstone *tombstone)
{
    return index < tier_tombstone_count(image) &&
           tier_tombstone_find(image, id_of(image_config_resource_at(image, CONFIG_TIER_TOMBSTONE, index)), tombstone);
}

bool tier_tombstone_find(const struct image *image, struct uuid topic_id, struct tier_tombstone *tombstone)
{
    struct string value = get(image, topic_resource(CONFIG_TIER_TOMBSTONE, topic_id), KEY_TOMBSTONE);

    tier_tombstone_init(tombstone);
    if (value.data == NULL) {
        return false;
    }
    tombstone->topic_id = topic_id;
    tombstone->name = take_word(&value);
    tombstone->partition_count = (int32_t)take_number(&value);
    tombstone->replication_factor = (int16_t)take_number(&value);
    tombstone->leader_epoch = (int32_t)take_number(&value);
    tombstone->deleted_ms = take_number(&value);
    tombstone->expires_ms = take_number(&value);
    tombstone->erasing = take_number(&value) != 0;
    tombstone->bytes = take_number(&value);
    tombstone->records = take_number(&value);
    tombstone->max_timestamp = take_number(&value);
    tombstone->backup_incomplete = take_number(&value) != 0;
    return true;
}

bool tier_tombstone_config_at(const struct image *image, struct uuid topic_id, size_t index,
                              struct config_image *config)
{
    return get_listed(image, topic_resource(CONFIG_TIER_TOMBSTONE, topic_id), PREFIX_CONFIG, index, config);
}

/* --- writing --- */

static void put(struct record_list *records, const struct image *image, struct resource resource, struct string key,
                struct string value)
{
    record_list_set_config(records, image, resource.type, string_of(resource.text), key, value);
}

void tier_store_id_store(struct record_list *records, const struct image *image, struct uuid id)
{
    char text[UUID_TEXT_SIZE + 1];

    put(records, image, cluster_resource(), KEY_STORE_ID,
        uuid_is_zero(id) ? STRING_NULL : string_of(uuid_format(id, text)));
}

void tier_ownership_store(struct record_list *records, const struct image *image,
                          const struct tier_ownership *ownership)
{
    char folder[UUID_TEXT_SIZE + 1];

    put(records, image, cluster_resource(), KEY_OWNERSHIP,
        arena_format(records->arena,
                     "%s %d %" PRId64 " %" PRId64 " %" PRId64 " %" PRId32 " %d %d %d %" PRId64 " %" PRId64
                     " %d 0 %" PRIu32 " %" PRId64,
                     uuid_is_zero(ownership->guest_folder) ? NO_WORD : uuid_format(ownership->guest_folder, folder),
                     (int)ownership->role, ownership->claim.number, ownership->claim.nonce,
                     ownership->confirmed_offset, ownership->generation, ownership->accepts_loss, ownership->request,
                     ownership->refused, ownership->backup_base, ownership->grace_ms, ownership->contested,
                     ownership->store_address, ownership->takeover_ms));
}

void tier_owner_addresses_store(struct record_list *records, const struct image *image, struct string addresses)
{
    put(records, image, cluster_resource(), KEY_ADDRESSES, addresses);
}

void tier_backup_state_store(struct record_list *records, const struct image *image,
                             const struct tier_backup_state *state)
{
    put(records, image, cluster_resource(), KEY_BACKUP,
        arena_format(records->arena, "%" PRId64 " %" PRId64 " %" PRId64 " %" PRId64, state->request_offset,
                     state->stored_offset, state->taken_ms, state->interval_ms));
}

void tier_backup_request_store(struct record_list *records, const struct image *image, struct uuid topic_id,
                               struct backup_request request)
{
    char id[UUID_TEXT_SIZE + 1];

    put(records, image, requests_resource(), string_of(uuid_format(topic_id, id)),
        request.offset > 0 ? arena_format(records->arena, "%" PRId64 " %" PRId64, request.offset, request.requested_ms)
                           : STRING_NULL);
}

void tier_backup_outcome_store(struct record_list *records, const struct image *image,
                               struct topic_partition partition, int64_t request, enum backup_outcome outcome)
{
    put(records, image, partition_resource(partition), KEY_BACKUP_ANSWER,
        arena_format(records->arena, "%" PRId64 " %d", request, (int)outcome));
}

void tier_copy_list_store(struct record_list *records, const struct image *image, struct topic_partition partition,
                          const struct copy_list *list, bool former)
{
    struct buffer value = {0};

    ASSERT(list->count <= COPY_LIST_MAX);
    buffer_append_format(&value, "%" PRId64 " %" PRId64, list->current_ms, list->oldest_ms);
    for (int32_t i = 0; i < list->count; i++) {
        buffer_append_format(&value, " %" PRId64 " %" PRId64, list->copies[i].written_ms, list->copies[i].records);
    }
    put(records, image, partition_resource(partition), former ? KEY_FORMER_COPIES : KEY_COPIES,
        (struct string){(const char *)value.data, value.size});
    if (!former && list->policy != 0) {
        buffer_clear(&value);
        buffer_append_format(&value, "%" PRId64 " %" PRId64 " %" PRId64, list->current_ms, list->policy,
                             list->policy_ms);
        for (int32_t i = 0; i < list->count; i++) {
            buffer_append_format(&value, " %" PRId64 " 0", list->copies[i].bytes);
        }
        buffer_append_format(&value, " %" PRId64, list->end_offset);
        put(records, image, partition_resource(partition), KEY_COPY_DETAILS,
            (struct string){(const char *)value.data, value.size});
    }
    buffer_deinit(&value);
}

void tier_restore_source_store(struct record_list *records, const struct image *image, struct uuid topic_id,
                               struct restore_source source)
{
    char id[UUID_TEXT_SIZE + 1];

    put(records, image, topic_resource(CONFIG_TIER_TOPIC, topic_id), KEY_RESTORE_SOURCE,
        arena_format(records->arena, "%s %" PRId64 " %" PRId64 "%s", uuid_format(source.topic_id, id),
                     source.before_ms, source.request_id, source.of_removal ? " 1" : ""));
}

static struct string removal_text(const struct removal *removal, struct arena *arena)
{
    return arena_format(arena,
                        "%d %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 " %d %" PRId64 " %" PRId64 " %" PRId64
                        " %" PRId32 " %d %d",
                        (int)removal->cause, removal->time_ms, removal->start, removal->end, removal->lost,
                        removal->urgent, removal->listed_ms, removal->backup_ms, removal->bytes, removal->cut_epoch,
                        removal->gone, removal->damaged);
}

void tier_removal_store(struct record_list *records, const struct image *image, struct topic_partition partition,
                        const struct removal *removal, bool present)
{
    const bool held = removal->listed_ms == 0;
    const struct string key = held ? arena_format(records->arena, "%019" PRId64, removal->start)
                                   : arena_format(records->arena, "%" PRId64 " %" PRId64 " %d", removal->backup_ms,
                                                  removal->start, (int)removal->cause);

    ASSERT(removal->start <= removal->end);
    put(records, image, removals_resource(partition, held ? REMOVALS_HELD : REMOVALS_LISTED), key,
        present ? removal_text(removal, records->arena) : STRING_NULL);
}

void tier_restored_removal_store(struct record_list *records, const struct image *image,
                                 struct topic_partition partition, const struct removal *removal)
{
    put(records, image, partition_resource(partition), KEY_RESTORED_REMOVAL, removal_text(removal, records->arena));
}

void tier_notice_store(struct record_list *records, const struct image *image, enum backup_notice kind,
                       struct string topic, int32_t partition, struct string text)
{
    char subject[SUBJECT_SIZE];

    put(records, image, notices_resource(kind), notice_subject(topic, partition, subject), text);
}

void tier_notices_clear(struct record_list *records, const struct image *image)
{
    for (enum backup_notice kind = NOTICE_DAMAGED; kind <= NOTICE_GIVEN_UP; kind++) {
        for (size_t i = 0; i < tier_notice_count(image, kind) && i < NOTICES_CLEARED_MAX; i++) {
            put(records, image, notices_resource(kind), tier_notice_at(image, kind, i).name, STRING_NULL);
        }
    }
}

void tier_turned_off_store(struct record_list *records, const struct image *image, struct uuid topic_id)
{
    put(records, image, topic_resource(CONFIG_TIER_TOPIC, topic_id), KEY_UNTIERED, STRING("1"));
}

void tier_used_store(struct record_list *records, const struct image *image, struct uuid topic_id)
{
    put(records, image, topic_resource(CONFIG_TIER_TOPIC, topic_id), KEY_USED, STRING("1"));
}

void tier_former_id_store(struct record_list *records, const struct image *image, struct uuid topic_id,
                          struct uuid former_id)
{
    char key[RESOURCE_SIZE];

    put(records, image, topic_resource(CONFIG_TIER_TOPIC, topic_id), former_key(former_id, key), STRING("1"));
}

void tier_pointer_store(struct record_list *records, const struct image *image, struct topic_partition partition,
                        const struct tier_pointer *pointer)
{
    const struct string manifest = pointer->manifest.size > 0 ? pointer->manifest : STRING(NO_WORD);
    char value[TIER_NAME_MAX + 16 * NUMBER_SIZE];

    ASSERT(manifest.size <= TIER_NAME_MAX && pointer->start_offset <= pointer->end_offset);
    (void)snprintf(value, sizeof(value),
                   "%.*s %" PRId64 " %" PRId64 " %" PRId64 " %" PRId32 " %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64
                   " %" PRId64 " %" PRId32 " %" PRId32 " %d %" PRId32 " %" PRId64 " %" PRId64 " %" PRId64,
                   STRING_ARGS(manifest), pointer->sequence, pointer->start_offset, pointer->end_offset,
                   pointer->last_epoch, pointer->bytes, pointer->max_timestamp, pointer->first_timestamp,
                   pointer->garbage_ms, pointer->restore_offset, pointer->garbage_removed, pointer->open_count,
                   pointer->has_producers, pointer->generation, pointer->lost_offsets, pointer->lost_start,
                   pointer->lost_end);
    put(records, image, partition_resource(partition), KEY_POINTER, string_of(value));
}

void tier_undelete_offset_store(struct record_list *records, const struct image *image,
                                struct topic_partition partition, int64_t offset)
{
    put(records, image, partition_resource(partition), KEY_UNDELETE_OFFSET,
        arena_format(records->arena, "%" PRId64, offset));
}

void tier_download_store(struct record_list *records, const struct image *image, struct topic_partition partition,
                         const struct restored_partition *download, const struct chosen_copy *chosen)
{
    struct buffer value = {0};

    ASSERT(tier_undelete_offset(image, partition) < 0); /* replicas must not download different copies */
    tier_undelete_offset_store(records, image, partition, download->end_offset);
    if (download->copy.size == 0) {
        return;
    }
    buffer_append_format(&value, "%.*s %" PRId64 " %" PRId64 " %d %" PRId64 " %" PRId64 " %" PRId32,
                         STRING_ARGS(download->copy), download->first_offset, chosen->written_ms, chosen->skipped,
                         chosen->records, chosen->bytes, chosen->undecided);
    for (int32_t i = 0; i < chosen->undecided && i < UNDECIDED_NAMED_MAX; i++) {
        buffer_append_format(&value, " %" PRId64, chosen->producer_ids[i]);
    }
    put(records, image, partition_resource(partition), KEY_UNDELETE_COPY,
        (struct string){(const char *)value.data, value.size});
    buffer_deinit(&value);
}

void tier_download_reject(struct record_list *records, const struct image *image, struct topic_partition partition,
                          struct rejected_copy rejected)
{
    const struct topic_partition source = {tier_restore_source(image, partition.topic_id).topic_id, partition.index};

    /* The first rejected copy is the newest, and so the most likely to share its objects with the next one. */
    if (tier_was_used(image, source.topic_id) && tier_rejected_copy(image, partition).written_ms == 0) {
        put(records, image, partition_resource(source), KEY_DAMAGED_OBJECT,
            arena_format(records->arena, "%" PRId64, rejected.object));
    }
    put(records, image, partition_resource(partition), KEY_UNDELETE_OFFSET, STRING_NULL);
    put(records, image, partition_resource(partition), KEY_UNDELETE_COPY, STRING_NULL);
    put(records, image, partition_resource(partition), KEY_REJECTED_COPY,
        arena_format(records->arena, "%" PRId64 " %" PRId64, rejected.written_ms, rejected.object));
}

void tier_undeleting_store(struct record_list *records, const struct image *image, struct uuid topic_id,
                           bool undeleting)
{
    char id[UUID_TEXT_SIZE + 1];

    put(records, image, undeleting_resource(), string_of(uuid_format(topic_id, id)),
        undeleting ? STRING("1") : STRING_NULL);
}

void tier_kept_copies_store(struct record_list *records, const struct image *image, struct uuid topic_id,
                            int64_t expires_ms)
{
    put(records, image, topic_resource(CONFIG_TIER_TOPIC, topic_id), KEY_COPIES_EXPIRY,
        expires_ms >= 0 ? arena_format(records->arena, "%" PRId64, expires_ms) : STRING_NULL);
}

void tier_log_start_store(struct record_list *records, const struct image *image, struct topic_partition partition,
                          struct log_start start)
{
    put(records, image, partition_resource(partition), KEY_LOG_START,
        arena_format(records->arena, "%" PRId32 " %" PRId64, start.leader_epoch, start.offset));
}

void tier_tombstone_store(struct record_list *records, const struct image *image,
                          const struct tier_tombstone *tombstone)
{
    put(records, image, topic_resource(CONFIG_TIER_TOMBSTONE, tombstone->topic_id), KEY_TOMBSTONE,
        arena_format(records->arena,
                     "%.*s %" PRId32 " %d %" PRId32 " %" PRId64 " %" PRId64 " %d %" PRId64 " %" PRId64 " %" PRId64
                     "%s",
                     STRING_ARGS(tombstone->name), tombstone->partition_count, tombstone->replication_factor,
                     tombstone->leader_epoch, tombstone->deleted_ms, tombstone->expires_ms, tombstone->erasing,
                     tombstone->bytes, tombstone->records, tombstone->max_timestamp,
                     tombstone->backup_incomplete ? " 1" : ""));
}

void tier_tombstone_config_store(struct record_list *records, const struct image *image, struct uuid topic_id,
                                 struct config_image config)
{
    put(records, image, topic_resource(CONFIG_TIER_TOMBSTONE, topic_id),
        arena_format(records->arena, PREFIX_CONFIG "%.*s", STRING_ARGS(config.name)), config.value);
}

void tier_topic_forget(struct record_list *records, const struct image *image, struct uuid topic_id)
{
    put(records, image, topic_resource(CONFIG_TIER_TOPIC, topic_id), KEY_USED, STRING_NULL);
}
