/* Registration of nodes, as decisions. */
#include "controller/state/nodes/broker_table.h"

#include "common/base/hash.h"
#include "common/base/ids.h"
#include "common/config/addresses.h"
#include "controller/state/nodes/directory_epochs.h"
#include "controller/state/nodes/node_settings.h"
#include "controller/state/partitions/election.h"

#include "wire/broker_registration.h"

#define FEATURES_MAX 64
/* Bytes of the name of a listener, a feature or a rack. Every answer about the cluster repeats them for every node. */
#define NAME_SIZE_MAX 249
#define DIR_PLACE_BITS 12
#define DIR_PLACES (1 << DIR_PLACE_BITS)

static bool duplicates(const struct uuid *ids, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        if (uuids_have(ids, i, ids[i])) {
            return true;
        }
    }
    return false;
}

static bool has_dir(const struct broker_registration_request *request, struct uuid dir)
{
    return uuids_have(request->log_dirs, request->log_dirs_count, dir);
}

static bool shares_dir(const struct broker_image *broker, const struct broker_registration_request *request)
{
    for (int32_t i = 0; i < broker->log_dir_count; i++) {
        if (has_dir(request, broker->log_dirs[i])) {
            return true;
        }
    }
    return false;
}

/* A number below DIR_PLACES. The seed is another one in each decision: nobody can choose ids that meet. */
static size_t dir_place(struct uuid dir, uint64_t seed)
{
    uint64_t words[2];

    memcpy(words, dir.data, sizeof(words));
    return (size_t)((words[0] * (seed | 1) + words[1] * (hash_u64(seed) | 1)) >> (64 - DIR_PLACE_BITS));
}

/* True if another node has registered one of the directories: a disk was moved, or copied. All nodes together may have
 * 65,536 of them: only those whose place is taken are compared. */
static bool dirs_taken(const struct decision *decision, const struct broker_registration_request *request)
{
    bool places[DIR_PLACES] = {false};

    for (int32_t i = 0; i < request->log_dirs_count; i++) {
        places[dir_place(request->log_dirs[i], decision->seed)] = true;
    }
    for (size_t i = 0; i < image_broker_count(decision->image); i++) {
        const struct broker_image *broker = image_broker_at(decision->image, i);

        for (int32_t j = 0; broker->id != request->broker_id && j < broker->log_dir_count; j++) {
            if (places[dir_place(broker->log_dirs[j], decision->seed)] && has_dir(request, broker->log_dirs[j])) {
                return true;
            }
        }
    }
    return false;
}

/* Whoever has the id keeps it while it lives, unless it is leaving anyway or its connection broke. A controller that
 * became active just now only assumes that nodes live. A process locks its log directories, so who comes with one of
 * the node's is the node itself, started anew: after a power cut nobody waits for the end of a session from before. */
static bool id_taken(const struct broker_image *before, const struct heartbeat_table *heartbeats, uint64_t now_ns,
                     const struct broker_registration_request *request)
{
    return before != NULL && !uuid_equal(before->incarnation_id, request->incarnation_id) &&
           !before->in_controlled_shutdown && heartbeat_table_holds(heartbeats, before->id, before->epoch, now_ns) &&
           !(heartbeat_table_find(heartbeats, before->id)->assumed && shares_dir(before, request));
}

/* Whether the request may be a delayed one of a process that has been replaced since. Accepted, its older or missing
 * epoch would count as lost records and remove an intact replica from the ELR. Such a request cannot have seen the
 * current registration. A live node that has lost records fetches the metadata after the refusal and is accepted at a
 * retry; a node that does not report its settings is of a release that does not report its offset either. */
static bool may_be_superseded(const struct broker_image *before, const struct broker_registration_request *request)
{
    return before != NULL && !uuid_equal(before->incarnation_id, request->incarnation_id) &&
           request->previous_broker_epoch < before->epoch && request->settings_count >= 0 &&
           request->metadata_offset < before->epoch;
}

/* Of request->listeners_count and features_count, which are checked. */
static bool texts_fit(const struct broker_registration_request *request)
{
    bool fit = request->rack.size <= NAME_SIZE_MAX;

    for (int32_t i = 0; i < request->listeners_count; i++) {
        fit = fit && request->listeners[i].name.size <= NAME_SIZE_MAX &&
              request->listeners[i].host.size <= CONFIG_HOST_MAX;
    }
    for (int32_t i = 0; i < request->features_count; i++) {
        fit = fit && request->features[i].name.size <= NAME_SIZE_MAX;
    }
    return fit;
}

/* True if the node can run every finalized feature at its level. */
static bool features_supported(const struct image *image, const struct broker_registration_request *request)
{
    for (size_t i = 0; i < image_feature_count(image); i++) {
        const struct feature_image feature = image_feature_at(image, i);
        bool supported = false;

        for (int32_t j = 0; j < request->features_count; j++) {
            supported = supported || (string_equal(request->features[j].name, feature.name) &&
                                      request->features[j].min_supported_version <= feature.level &&
                                      request->features[j].max_supported_version >= feature.level);
        }
        if (!supported) {
            return false;
        }
    }
    return true;
}

static enum kafka_error registration_error(const struct decision *decision, struct string cluster_id,
                                           const struct heartbeat_table *heartbeats, uint64_t now_ns,
                                           const struct broker_registration_request *request)
{
    const struct broker_image *before = image_broker(decision->image, request->broker_id);

    if (!string_equal(request->cluster_id, cluster_id)) {
        return ERROR_INCONSISTENT_CLUSTER_ID;
    }
    if (request->broker_id < 0 || request->is_migrating_zk_broker || uuid_is_zero(request->incarnation_id) ||
        request->listeners_count < 1 || request->listeners_count > METADATA_ENDPOINTS_MAX ||
        request->features_count > FEATURES_MAX || request->log_dirs_count < 1 ||
        request->log_dirs_count > METADATA_LOG_DIRS_MAX || duplicates(request->log_dirs, request->log_dirs_count) ||
        !texts_fit(request) || dirs_taken(decision, request) || !node_settings_valid(decision, request)) {
        return ERROR_INVALID_REGISTRATION;
    }
    if (id_taken(before, heartbeats, now_ns, request)) {
        return ERROR_DUPLICATE_BROKER_REGISTRATION;
    }
    if (may_be_superseded(before, request)) {
        return ERROR_STALE_BROKER_EPOCH;
    }
    if (before == NULL && image_broker_count(decision->image) >= BROKER_TABLE_NODES_MAX) {
        return ERROR_POLICY_VIOLATION;
    }
    return features_supported(decision->image, request) ? ERROR_NONE : ERROR_UNSUPPORTED_VERSION;
}

/* True if the node is registered with all that it says. */
static bool is_known(const struct broker_image *broker, const struct broker_registration_request *request)
{
    bool known = string_equal(broker->rack, request->rack) && broker->log_dir_count == request->log_dirs_count &&
                 broker->endpoint_count == request->listeners_count &&
                 broker->feature_count == request->features_count;

    for (int32_t i = 0; known && i < request->log_dirs_count; i++) {
        known = uuid_equal(broker->log_dirs[i], request->log_dirs[i]);
    }
    for (int32_t i = 0; known && i < request->listeners_count; i++) {
        known = string_equal(broker->endpoints[i].name, request->listeners[i].name) &&
                string_equal(broker->endpoints[i].host, request->listeners[i].host) &&
                broker->endpoints[i].port == request->listeners[i].port &&
                broker->endpoints[i].security_protocol == request->listeners[i].security_protocol;
    }
    for (int32_t i = 0; known && i < request->features_count; i++) {
        known = string_equal(broker->features[i].name, request->features[i].name) &&
                broker->features[i].level_min == request->features[i].min_supported_version &&
                broker->features[i].level_max == request->features[i].max_supported_version;
    }
    return known;
}

static void add_register(const struct decision *decision, const struct broker_registration_request *request,
                         const struct broker_image *same)
{
    struct register_broker_record *record = record_list_add(decision->records, METADATA_REGISTER_BROKER_RECORD);

    record->broker_id = request->broker_id;
    record->incarnation_id = request->incarnation_id;
    /* -1 stands for the offset of this record, which is not known yet. */
    record->broker_epoch = same != NULL ? same->epoch : -1;
    record->fenced = same != NULL ? same->fenced : true;
    record->in_controlled_shutdown = same != NULL && same->in_controlled_shutdown;
    record->rack = request->rack;
    record->log_dirs_count = request->log_dirs_count;
    record->log_dirs = request->log_dirs;
    record->end_points_count = request->listeners_count;
    record->end_points = arena_need(decision->arena, (size_t)request->listeners_count, sizeof(*record->end_points));
    for (int32_t i = 0; i < request->listeners_count; i++) {
        record->end_points[i].name = request->listeners[i].name;
        record->end_points[i].host = request->listeners[i].host;
        record->end_points[i].port = request->listeners[i].port;
        record->end_points[i].security_protocol = request->listeners[i].security_protocol;
    }
    record->features_count = request->features_count;
    record->features = arena_need(decision->arena, (size_t)request->features_count, sizeof(*record->features));
    for (int32_t i = 0; i < request->features_count; i++) {
        record->features[i].name = request->features[i].name;
        record->features[i].min_supported_version = request->features[i].min_supported_version;
        record->features[i].max_supported_version = request->features[i].max_supported_version;
    }
}

/* A node knows the epoch that it had if nothing can have got lost since (D13 of the design: a killed process loses
 * nothing that it wrote, a power cut does). The last epoch of a node that was unregistered is not known. */
static bool has_lost(const struct broker_registration_request *request, const struct broker_image *before)
{
    return before == NULL || request->previous_broker_epoch != before->epoch;
}

/* Who has lost records must not count as in sync or eligible anywhere once it is registered. If there are more
 * partitions than one decision changes, these go first and the node has to ask again: false. */
static bool leave_first(const struct decision *decision, const struct election_node *node,
                        const struct broker_image *before)
{
    const size_t count = decision->records->count;

    if (!node->lost) {
        return true;
    }
    if (before != NULL && !before->fenced) {
        struct broker_registration_change_record *record =
            record_list_add(decision->records, METADATA_BROKER_REGISTRATION_CHANGE_RECORD);

        record->broker_id = before->id;
        record->broker_epoch = before->epoch;
        record->fenced = 1;
    }
    if (!election_for_node(decision, node)) {
        return false;
    }
    record_list_truncate(decision->records, count);
    return true;
}

void broker_table_register(const struct decision *decision, struct string cluster_id,
                           const struct heartbeat_table *heartbeats, uint64_t now_ns,
                           const struct broker_registration_request *request,
                           struct broker_registration_response *response)
{
    const struct broker_image *before = image_broker(decision->image, request->broker_id);
    const struct broker_image *same;

    broker_registration_response_init(response);
    response->error_code = (int16_t)registration_error(decision, cluster_id, heartbeats, now_ns, request);
    if (response->error_code != ERROR_NONE) {
        return;
    }
    same = before != NULL && uuid_equal(before->incarnation_id, request->incarnation_id) ? before : NULL;
    response->broker_epoch = same != NULL ? same->epoch : -1;
    response->outdated_log_dirs_count = directory_epochs_find_outdated(decision, request, &response->outdated_log_dirs);
    if (same != NULL && is_known(same, request)) {
        /* All nodes do this after each change of the active controller: they lead what they led. The last
         * controller may have been of a release that ignores their settings. */
        node_settings_register(decision, request);
        return;
    }
    const struct election_node node = {
        .id = request->broker_id,
        .active = same != NULL && !same->fenced && !same->in_controlled_shutdown,
        .lost = same == NULL && (has_lost(request, before) || response->outdated_log_dirs_count > 0),
        .unsynced = node_settings_unsynced(decision, request),
        .log_dirs = request->log_dirs,
        .log_dir_count = request->log_dirs_count,
        .outdated_dirs = response->outdated_log_dirs,
        .outdated_dir_count = response->outdated_log_dirs_count};

    if (!leave_first(decision, &node, before)) {
        response->error_code = ERROR_REQUEST_TIMED_OUT;
        return;
    }
    add_register(decision, request, same);
    node_settings_register(decision, request);
    election_for_node(decision, &node);
}
