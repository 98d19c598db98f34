/* See share_state_messages.h. */
#include "storage-node/coordinator/share/share_state_messages.h"

#include "wire/api_keys.h"
#include "wire/delete_share_group_state.h"
#include "wire/initialize_share_group_state.h"
#include "wire/list_offsets.h"
#include "wire/read_share_group_state.h"
#include "wire/read_share_group_state_summary.h"
#include "wire/write_share_group_state.h"

/* Each API lists the fields of its request and of its response as X(field of the partition, field of the entry). */
#define NO_FIELDS(X)
#define SCHEDULE(X)                                                                                                   \
    X(schedule_floor, state.progress.schedule_floor)                                                                  \
    X(due_ms, state.progress.due_ms)                                                                                  \
    X(due_offset, state.progress.due_offset)
#define DELETE_REQUEST(X) X(generation, state.generation)
#define INITIALIZE_REQUEST(X)                                                                                         \
    DELETE_REQUEST(X)                                                                                                 \
    X(state_epoch, state.state_epoch)                                                                                 \
    X(start_offset, state.start_offset)                                                                               \
    X(drop_scheduled, state.drop_scheduled) SCHEDULE(X)
#define READ_REQUEST(X) X(leader_epoch, state.leader_epoch) X(sequence, sequence)
#define SUMMARY(X)                                                                                                    \
    X(state_epoch, state.state_epoch)                                                                                 \
    X(start_offset, state.start_offset)                                                                               \
    X(delivery_complete_count, state.delivery_complete_count)
#define READ_RESPONSE(X)                                                                                              \
    SUMMARY(X)                                                                                                        \
    X(state_batches, state.batches)                                                                                   \
    X(state_batches_count, state.batch_count)                                                                         \
    SHARE_PROGRESS_FIELDS(X)
#define WRITE_REQUEST(X) READ_REQUEST(X) READ_RESPONSE(X)
#define SUMMARY_REQUEST(X) X(leader_epoch, state.leader_epoch)
#define SUMMARY_RESPONSE(X) SUMMARY(X) SUMMARY_REQUEST(X) SCHEDULE(X)

#define TO_ROW(in_row, in_entry) row->in_row = entry->in_entry;
#define TO_ENTRY(in_row, in_entry) entry->in_entry = row->in_row;

/* The generated messages have the same shape but are different types, so the loops over them are a macro. */
#define CONVERSIONS(name, REQUEST, RESPONSE)                                                                          \
    static const void *name##_write_request(const struct share_state_entry *entry, int32_t count, struct arena *arena)\
    {                                                                                                                 \
        struct name##_request *request = arena_need(arena, 1, sizeof(*request));                                      \
        struct name##_request_topics *topics = arena_need(arena, (size_t)count, sizeof(*topics));                     \
        struct name##_request_topics_partitions *row = arena_need(arena, (size_t)count, sizeof(*row));                \
                                                                                                                      \
        *request = (struct name##_request){.group_id = entry->key.group_id, .topics = topics, .topics_count = count}; \
        for (int32_t i = 0; i < count; i++, entry++, row++) {                                                         \
            topics[i] = (struct name##_request_topics){                                                               \
                .topic_id = entry->key.topic_id, .partitions = row, .partitions_count = 1};                           \
            if (!string_equal(entry->key.group_id, request->group_id)) {                                              \
                topics[i].group_id = entry->key.group_id;                                                             \
            }                                                                                                         \
            row->partition = entry->key.partition;                                                                    \
            REQUEST(TO_ROW)                                                                                           \
        }                                                                                                             \
        return request;                                                                                               \
    }                                                                                                                 \
                                                                                                                      \
    static void name##_read_response(const void *message, int32_t index, struct share_state_entry *entry)             \
    {                                                                                                                 \
        const struct name##_response *response = message;                                                             \
                                                                                                                      \
        if (index < response->results_count && response->results[index].partitions_count == 1) {                      \
            const struct name##_response_results_partitions *row = response->results[index].partitions;               \
                                                                                                                      \
            entry->error = row->error_code;                                                                           \
            RESPONSE(TO_ENTRY)                                                                                        \
        }                                                                                                             \
    }                                                                                                                 \
                                                                                                                      \
    static int32_t name##_read_request(const void *message, struct share_state_entry *entry)                          \
    {                                                                                                                 \
        const struct name##_request *request = message;                                                               \
        int32_t count = 0;                                                                                            \
                                                                                                                      \
        for (int32_t i = 0; i < request->topics_count; i++) {                                                         \
            const struct name##_request_topics *topic = &request->topics[i];                                          \
            const struct string group_id = topic->group_id.data != NULL ? topic->group_id : request->group_id;        \
                                                                                                                      \
            count += topic->partitions_count;                                                                         \
            for (int32_t j = 0; entry != NULL && j < topic->partitions_count; j++, entry++) {                         \
                const struct name##_request_topics_partitions *row = &topic->partitions[j];                           \
                                                                                                                      \
                *entry = (struct share_state_entry){.key = {group_id, topic->topic_id, row->partition},               \
                                                    .state = SHARE_STATE_NONE};                                       \
                REQUEST(TO_ENTRY)                                                                                     \
            }                                                                                                         \
        }                                                                                                             \
        return count;                                                                                                 \
    }                                                                                                                 \
                                                                                                                      \
    static void name##_write_response(const void *asked, const struct share_state_entry *entry, void *message,        \
                                      struct arena *arena)                                                            \
    {                                                                                                                 \
        const struct name##_request *request = asked;                                                                 \
        struct name##_response *response = message;                                                                   \
                                                                                                                      \
        response->results_count = request->topics_count;                                                              \
        response->results = arena_need(arena, (size_t)request->topics_count, sizeof(*response->results));             \
        for (int32_t i = 0; i < request->topics_count; i++) {                                                         \
            const int32_t count = request->topics[i].partitions_count;                                                \
            struct name##_response_results_partitions *row = arena_need(arena, (size_t)count, sizeof(*row));          \
                                                                                                                      \
            response->results[i] = (struct name##_response_results){                                                  \
                .topic_id = request->topics[i].topic_id, .partitions = row, .partitions_count = count};               \
            for (int32_t j = 0; j < count; j++, entry++, row++) {                                                     \
                row->partition = entry->key.partition;                                                                \
                row->error_code = entry->error;                                                                       \
                RESPONSE(TO_ROW)                                                                                      \
            }                                                                                                         \
        }                                                                                                             \
    }

CONVERSIONS(initialize_share_group_state, INITIALIZE_REQUEST, NO_FIELDS)
CONVERSIONS(read_share_group_state, READ_REQUEST, READ_RESPONSE)
CONVERSIONS(write_share_group_state, WRITE_REQUEST, NO_FIELDS)
CONVERSIONS(delete_share_group_state, DELETE_REQUEST, NO_FIELDS)
CONVERSIONS(read_share_group_state_summary, SUMMARY_REQUEST, SUMMARY_RESPONSE)

#define TIMESTAMP_LATEST (-1)
#define TIMESTAMP_EARLIEST (-2)

/* For one entry only, because ListOffsets refuses a partition that is named twice. */
static const void *list_offset_write(const struct share_state_entry *entry, int64_t timestamp, struct arena *arena)
{
    struct list_offsets_request *request = arena_need(arena, 1, sizeof(*request));
    struct list_offsets_request_topics *topic = arena_need(arena, 1, sizeof(*topic));
    struct list_offsets_request_topics_partitions *row = arena_need(arena, 1, sizeof(*row));

    list_offsets_request_init(request);
    list_offsets_request_topics_partitions_init(row);
    row->partition_index = entry->key.partition;
    row->timestamp = timestamp;
    *topic = (struct list_offsets_request_topics){.name = entry->topic_name, .partitions_count = 1, .partitions = row};
    request->replica_id = -1;
    request->topics_count = 1;
    request->topics = topic;
    return request;
}

static const void *end_offset_write(const struct share_state_entry *entry, int32_t count UNUSED, struct arena *arena)
{
    return list_offset_write(entry, TIMESTAMP_LATEST, arena);
}

static const void *log_start_write(const struct share_state_entry *entry, int32_t count UNUSED, struct arena *arena)
{
    return list_offset_write(entry, TIMESTAMP_EARLIEST, arena);
}

static void end_offset_read(const void *message, int32_t index UNUSED, struct share_state_entry *entry)
{
    const struct list_offsets_response *response = message;

    if (response->topics_count == 1 && response->topics[0].partitions_count == 1) {
        entry->error = response->topics[0].partitions[0].error_code;
        entry->state.end_offset = response->topics[0].partitions[0].offset;
    }
}

static void log_start_read(const void *message, int32_t index, struct share_state_entry *entry)
{
    end_offset_read(message, index, entry);
    entry->state.start_offset = entry->state.end_offset;
}

#define FUNCTIONS(name) name##_write_request, name##_read_response, name##_read_request, name##_write_response

const struct share_state_api SHARE_STATE_APIS[SHARE_STATE_OPERATIONS] = {
    [SHARE_STATE_INITIALIZE] = {API_INITIALIZE_SHARE_GROUP_STATE, 0, FUNCTIONS(initialize_share_group_state)},
    [SHARE_STATE_READ] = {API_READ_SHARE_GROUP_STATE, 0, FUNCTIONS(read_share_group_state)},
    [SHARE_STATE_WRITE] = {API_WRITE_SHARE_GROUP_STATE, 1, FUNCTIONS(write_share_group_state)},
    [SHARE_STATE_DELETE] = {API_DELETE_SHARE_GROUP_STATE, 0, FUNCTIONS(delete_share_group_state)},
    [SHARE_STATE_SUMMARIZE] = {API_READ_SHARE_GROUP_STATE_SUMMARY, 1, FUNCTIONS(read_share_group_state_summary)},
    [SHARE_STATE_END_OFFSET] = {API_LIST_OFFSETS, 7, end_offset_write, end_offset_read, NULL, NULL},
    [SHARE_STATE_LOG_START] = {API_LIST_OFFSETS, 7, log_start_write, log_start_read, NULL, NULL},
};
