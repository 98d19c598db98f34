/* See endings.h. */
#include "tests/sim/tier/endings.h"

#include "common/base/integers.h"
#include "common/metadata/restore.h"
#include "common/store/envelope.h"
#include "common/tier/backup_state.h"
#include "common/tier/tier.h"
#include "tests/sim/checkers/copies.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/checkers/watch.h"
#include "tests/sim/clients/keyed.h"
#include "tests/sim/clocks.h"
#include "tests/sim/situations.h"
#include "tests/sim/world/store.h"

#include <inttypes.h>

#define NEW_CLUSTER_ID "q1Sh-9_ISia_zwGINzRvyQ"
#define WRITING_MOST_NS (3 * NS_PER_SECOND)
#define DELETION_TRIED_NS (40 * NS_PER_SECOND)
#define DELETED_MOST_NS (3 * NS_PER_SECOND)
#define IN_FLIGHT_MAX 5 /* batches of an idempotent producer */
#define RETRIES_PER_LOG 4
#define COPY_SLACK_MS 2000
#define CLOCKS_APART_MS 2000
#define POLL_NS (300 * NS_PER_MS)
#define RESUMED_NS (6 * NS_PER_SECOND)

WORKLOAD_SITUATIONS("tier", "tier: undeleted with its offsets",
                    "tier: restored from the store", "tier: compacted topic restored from a whole copy",
                    "tier: read after a restore of the metadata", "tier: undeleted from a whole copy",
                    "tier: retry after an undelete", "tier: retry after a restore", "tier: retry on a lossy topic",
                    "tier: twin from a backup", "tier: twin moved", "tier: twin cloned",
                    "tier: folder claimed back", "tier: manifests repaired", "tier: backed up by its deletion",
                    "tier: deleted under load without a loss");

static void process_restart(struct sim_process *process)
{
    sim_process_crash(process, SIM_KILL);
    sim_process_start(process);
}

/* Only the curator and the historian run afterwards. */
static void clients_stop(const struct scene *scene, const struct tier_part *part)
{
    for (unsigned i = 0; i < scene->client_count; i++) {
        sim_process_crash(scene->clients[i], SIM_KILL);
    }
    sim_process_start(part->curator.caller.process);
    sim_process_start(part->historian.caller.process);
}

/* Commits an offset, waits until the backups must have it, and lets the producers write a tail while the store has
 * faults. Returns the offset. */
static int64_t ending_prepare(struct scene *scene, struct tier_part *part, const struct ledger_topic *topic)
{
    const int64_t offset = (int64_t)prng_below(sim_prng(scene->world),
                                               (uint64_t)archive_end(part->bucket.archive, topic->id, 0) + 1);

    part->curator.offset = offset;
    (void)curator_do(&part->curator, CURATOR_COMMITS);
    sim_run_for(scene->world, (uint64_t)(2 * part->bucket.backup_interval_ms + COPY_SLACK_MS) * NS_PER_MS);
    bucket_storm(&part->bucket, false);
    scene_write_again(scene);
    sim_run_for(scene->world, prng_below(sim_prng(scene->world), WRITING_MOST_NS));
    watch_stop(scene->watch);
    copies_stop(scene->copies);
    return offset;
}

static bool offset_returns(struct scene *scene, struct tier_part *part, int64_t offset)
{
    const uint64_t end_ns = sim_now_ns(scene->world) + sim_bound_ns(scene->world, SCENE_PATIENCE_NS);

    while (curator_do(&part->curator, CURATOR_FETCHES) && part->curator.offset != offset) {
        if (part->curator.offset >= 0 || sim_now_ns(scene->world) >= end_ns) {
            sim_fail(scene->world, "the group's offset was %" PRId64 " and returns as %" PRId64, offset,
                     part->curator.offset);
        }
        sim_run_for(scene->world, POLL_NS);
    }
    return sim_failure(scene->world) == NULL;
}

/* --- retries --- */

/* Whether the batch's producer has sent so little after it that the batch could still be in flight. */
static bool batch_may_be_retried(struct ledger *ledger, const struct archive_log *log,
                                 const struct batch_header *header)
{
    const struct ledger_topic *topic = ledger_find(ledger, log->topic_id);
    const struct ledger_partition *known = topic != NULL ? &topic->partitions[log->partition] : NULL;
    const int64_t last = batch_last_offset(header);
    const uint64_t next = known != NULL && last < known->place_count ? known->places[last].number : 0;
    unsigned later = 0;

    for (uint64_t i = next; next > 0 && i < ledger->record_count; i++) {
        const struct ledger_record *own = &ledger->records[next - 1];
        const struct ledger_record *other = &ledger->records[i];

        later += other->session == own->session && other->topic == own->topic && other->partition == own->partition;
    }
    return batch_has_producer(header) && !header->transactional && header->base_offset >= log->start &&
           (log->lossy || (next > 0 && later < IN_FLIGHT_MAX));
}

/* Repeats some of the topic's uploaded batches, from a random one on. */
static bool retries_are_recognized(struct scene *scene, struct tier_part *part, const char *name, const char *situation)
{
    const struct archive *archive = part->bucket.archive;

    for (size_t i = 0; i < archive->log_count && !scene->ledger.producers_expire && !scene->ledger.rot; i++) {
        const struct archive_log *log = &archive->logs[i];
        const size_t count = log->live && strcmp(log->topic, name) == 0 ? log->batch_count : 0;
        const size_t first = (size_t)prng_below(sim_prng(scene->world), count + 1);

        for (size_t k = 0, retries = 0; k < count && retries < RETRIES_PER_LOG; k++) {
            const struct archive_batch batch = log->batches[(first + k) % count];

            if (!batch_may_be_retried(&scene->ledger, log, &batch.header)) {
                continue;
            }
            retries++;
            part->curator.log = log;
            part->curator.batch = batch.bytes;
            if (curator_do(&part->curator, CURATOR_REPEATS) && part->curator.offset != batch.header.base_offset) {
                sim_fail(scene->world, "E6: %s-%d stores the batch at %" PRId64 " again at %" PRId64, name,
                         log->partition, batch.header.base_offset, part->curator.offset);
            }
            sim_reached(scene->world, situation);
        }
    }
    return sim_failure(scene->world) == NULL;
}

bool ending_retry_lossy(struct scene *scene, struct tier_part *part)
{
    return retries_are_recognized(scene, part, LEDGER_FOREIGN_PREFIX "lossy", "tier: retry on a lossy topic");
}

/* --- undelete --- */

static const struct topic_image *curated_topic(const struct scene *scene)
{
    const struct image *image = peek_image(scene->cluster);

    return image != NULL ? image_topic_by_name(image, STRING(CURATOR_TOPIC)) : NULL;
}

static bool topic_is_undeleted(void *scene)
{
    return curated_topic(scene) != NULL;
}

/* Deletes it, stops the clients, and lets some time pass. Raises `stored` to the ends that the response promises. */
static bool topic_is_deleted(struct scene *scene, struct tier_part *part, const struct ledger_topic *topic,
                             int64_t stored[LEDGER_PARTITIONS_MAX])
{
    int64_t acknowledged[LEDGER_PARTITIONS_MAX] = {0};

    for (int32_t i = 0; i < topic->partition_count; i++) {
        acknowledged[i] = topic->partitions[i].acknowledged_end;
    }
    const uint64_t begun_ns = sim_now_ns(scene->world);
    const bool clocks_agreed = clocks_spread_ms(scene->cluster) < CLOCKS_APART_MS;

    part->curator.topic_id = topic->id;
    const bool under_load = curator_try(&part->curator, CURATOR_DELETES, DELETION_TRIED_NS);

    /* By promise 10, a deletion fails for as long as the uploads fail, or fall behind the producers. */
    if (!under_load) {
        bucket_rest(&part->bucket);
        clients_stop(scene, part);
    }
    if ((part->curator.task != CURATOR_RESTS && !curator_do(&part->curator, CURATOR_DELETES)) ||
        !scene_wait(scene, watch_images_agree, scene->watch, "all servers know of the deletion")) {
        return false;
    }
    const bool paused = clocks_agreed && clocks_spread_ms(scene->cluster) < CLOCKS_APART_MS &&
                        sim_now_ns(scene->world) - begun_ns < BACKUP_WAIT_MS * NS_PER_MS;

    for (int32_t i = 0; part->curator.backed_up && i < topic->partition_count; i++) {
        stored[i] = paused ? topic->partitions[i].acknowledged_end : acknowledged[i];
        sim_reached(scene->world, "tier: backed up by its deletion");
        if (stored[i] > acknowledged[i]) {
            sim_reached(scene->world, "tier: deleted under load without a loss");
        }
    }
    if (under_load) {
        clients_stop(scene, part);
    }
    if (prng_below(sim_prng(scene->world), 2) == 0) {
        process_restart(cluster_node(scene->cluster, (unsigned)prng_below(sim_prng(scene->world), scene->shape.nodes)));
    }
    sim_run_for(scene->world, prng_below(sim_prng(scene->world), DELETED_MOST_NS));
    return true;
}

bool ending_undelete(struct scene *scene, struct tier_part *part)
{
    struct ledger_topic *topic = ledger_find_name(&scene->ledger, CURATOR_TOPIC);
    const int64_t offset = ending_prepare(scene, part, topic);
    int64_t stored[LEDGER_PARTITIONS_MAX] = {0};

    if (!topic_is_deleted(scene, part, topic, stored)) {
        return false;
    }
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const int64_t end = archive_end(part->bucket.archive, topic->id, i);

        if (end < stored[i]) {
            sim_fail(scene->world, "E9: " CURATOR_TOPIC "-%d had %" PRId64 " records, and %" PRId64 " are uploaded", i,
                     stored[i], end);
        }
        ledger_truncate(&scene->ledger, topic, i, end);
    }
    /* The ledger must have the new id before any client sees it. */
    part->curator.task = CURATOR_UNDELETES;
    if (!scene_wait(scene, topic_is_undeleted, scene, "a topic is undeleted")) {
        return false;
    }
    part->curator.task = CURATOR_RESTS;
    ledger_move(topic, topic_image_id(curated_topic(scene)));
    sim_run_for(scene->world, prng_below(sim_prng(scene->world), DELETED_MOST_NS));
    bucket_rest(&part->bucket);
    sim_reached(scene->world, "tier: undeleted with its offsets");
    return offset_returns(scene, part, offset) &&
           retries_are_recognized(scene, part, CURATOR_TOPIC, "tier: retry after an undelete") &&
           scene_verify_again(scene) && bucket_settles(&part->bucket) && historian_sweep(&part->historian);
}

bool ending_undo(struct scene *scene, struct tier_part *part)
{
    clients_stop(scene, part);
    watch_stop(scene->watch);
    copies_stop(scene->copies);
    return undo_mistakes(&part->undo, &part->bucket);
}

/* --- restores --- */

static bool all_partitions_are_led(void *context)
{
    const struct scene *scene = context;
    const struct image *image = peek_image(scene->cluster);
    bool led = image != NULL && cluster_is_ready(scene->cluster);

    for (int i = 0; led && i < scene->ledger.topic_count; i++) {
        const struct ledger_topic *topic = &scene->ledger.topics[i];

        for (int32_t k = 0; led && !topic->deleting && k < topic->partition_count; k++) {
            struct partition_image row;
            const struct partition *leader = peek_row(scene->cluster, topic->id, k, &row)
                                                 ? peek_replica(scene->cluster, row.leader, topic->id, k)
                                                 : NULL;

            led = leader != NULL && leader->role.leader && partition_end_is_known(leader) &&
                  leader->high_watermark == partition_log_end_offset(leader->log) &&
                  leader->high_watermark >= archive_end(cluster_archive(scene->cluster), topic->id, k);
        }
    }
    return led;
}

/* Reads everything, before and after the administrator allows deletion. */
static bool restored_records_stay(struct scene *scene, struct tier_part *part, uint64_t removed_count)
{
    if (!historian_sweep(&part->historian)) {
        return false;
    }
    if (part->bucket.archive->removed_count != removed_count) {
        sim_fail(scene->world, "E4: an object is deleted while a restore has paused deletion");
    }
    (void)curator_do(&part->curator, CURATOR_RESUMES);
    sim_run_for(scene->world, RESUMED_NS);
    return historian_sweep(&part->historian);
}

/* The ledger forgets what had not reached the store. `copied` has the ends of the compacted topic that had. */
static void ledger_accept_restore(struct scene *scene, const int64_t *copied)
{
    for (int i = 0; i < scene->ledger.topic_count; i++) {
        struct ledger_topic *topic = &scene->ledger.topics[i];

        for (int32_t k = 0; !topic->deleting && k < topic->partition_count; k++) {
            struct ledger_partition *known = &topic->partitions[k];
            const int64_t end = peek_high_watermark(scene->cluster, topic->id, k);

            if (topic->compacts && end < copied[k]) {
                sim_fail(scene->world, "E2: %s-%d had %" PRId64 " records for two backups, and returns with %" PRId64,
                         topic->name, k, copied[k], end);
            } else if (topic->compacts && end > 0) {
                sim_reached(scene->world, "tier: compacted topic restored from a whole copy");
            }
            ledger_truncate(&scene->ledger, topic, k, end);
            known->start = int64_min(known->start, end);
            known->deleted = int64_min(known->deleted, end);
        }
    }
}

static bool late_calls_have_landed(void *store)
{
    return !sim_store_has_late_calls(store);
}

bool ending_lose_all_disks(struct scene *scene, struct tier_part *part)
{
    const struct ledger_topic *keyed = ledger_find_name(&scene->ledger, KEYED_TOPIC);
    int64_t copied[LEDGER_PARTITIONS_MAX] = {0};
    uint64_t removed_count;
    int64_t offset;

    for (int32_t i = 0; keyed != NULL && i < keyed->partition_count; i++) {
        copied[i] = keyed->partitions[i].acknowledged_end;
    }
    offset = ending_prepare(scene, part, ledger_find_name(&scene->ledger, CURATOR_TOPIC));
    scene_lose_disks(scene);
    clients_stop(scene, part);
    bucket_rest(&part->bucket);
    if (!scene_wait(scene, late_calls_have_landed, part->bucket.store, "the last calls take effect")) {
        return false;
    }
    removed_count = part->bucket.archive->removed_count;
    for (int i = 0; i < scene->ledger.topic_count; i++) {
        ledger_move(&scene->ledger.topics[i], scene->ledger.topics[i].id);
    }
    cluster_restore_from_store(scene->cluster, NEW_CLUSTER_ID);
    sim_process_start(cluster_controller(scene->cluster, 0));
    for (unsigned i = 0; i < scene->shape.nodes; i++) {
        sim_process_start(cluster_node(scene->cluster, i));
    }
    bucket_storm(&part->bucket, false);
    sim_run_for(scene->world, prng_below(sim_prng(scene->world), RESUMED_NS));
    bucket_rest(&part->bucket);
    if (!scene_wait(scene, all_partitions_are_led, scene, "E2: every restored partition has its uploaded records")) {
        return false;
    }
    ledger_accept_restore(scene, copied);
    sim_reached(scene->world, "tier: restored from the store");
    return offset_returns(scene, part, offset) &&
           retries_are_recognized(scene, part, CURATOR_TOPIC, "tier: retry after a restore") &&
           scene_verify_again(scene) && restored_records_stay(scene, part, removed_count);
}

static bool keyed_topic_is_undeleted(void *context)
{
    const struct image *image = peek_image(((const struct scene *)context)->cluster);

    return image != NULL && image_topic_by_name(image, STRING(KEYED_TOPIC)) != NULL;
}

bool ending_undelete_copied(struct scene *scene, struct tier_part *part)
{
    struct ledger_topic *keyed = ledger_find_name(&scene->ledger, KEYED_TOPIC);
    struct prng *prng = sim_prng(scene->world);
    int64_t copied[LEDGER_PARTITIONS_MAX] = {0};

    if (keyed == NULL) {
        return true;
    }
    for (int32_t i = 0; i < keyed->partition_count; i++) {
        copied[i] = keyed->partitions[i].acknowledged_end;
    }
    (void)ending_prepare(scene, part, ledger_find_name(&scene->ledger, CURATOR_TOPIC));
    if (!topic_is_deleted(scene, part, keyed, copied)) {
        return false;
    }
    part->curator.task = CURATOR_UNDELETES;
    if (!scene_wait(scene, keyed_topic_is_undeleted, scene, "a topic is undeleted")) {
        return false;
    }
    part->curator.task = CURATOR_RESTS;
    ledger_move(keyed, topic_image_id(image_topic_by_name(peek_image(scene->cluster), STRING(KEYED_TOPIC))));
    sim_run_for(scene->world, prng_below(prng, POLL_NS));
    process_restart(prng_below(prng, 2) == 0
                        ? cluster_node(scene->cluster, (unsigned)prng_below(prng, scene->shape.nodes))
                        : cluster_controller(scene->cluster, (unsigned)prng_below(prng, scene->shape.controllers)));
    sim_run_for(scene->world, prng_below(prng, DELETED_MOST_NS));
    bucket_rest(&part->bucket);
    if (!scene_wait(scene, all_partitions_are_led, scene, "E5: every undeleted partition has a leader")) {
        return false;
    }
    for (int32_t i = 0; i < keyed->partition_count; i++) {
        const int64_t end = peek_high_watermark(scene->cluster, keyed->id, i);

        if (end < copied[i]) {
            sim_fail(scene->world, "E5: " KEYED_TOPIC "-%d had %" PRId64 " records, and returns with %" PRId64, i,
                     copied[i], end);
        }
        ledger_truncate(&scene->ledger, keyed, i, end);
    }
    sim_reached(scene->world, "tier: undeleted from a whole copy");
    return scene_verify_again(scene);
}

static bool topic_is_tiered_or_unknown(void *context)
{
    const struct scene *scene = context;
    const struct image *image = peek_image(scene->cluster);

    return image != NULL && (curated_topic(scene) == NULL || tier_is_enabled(image, STRING(CURATOR_TOPIC)));
}

bool ending_after_restore(struct scene *scene, struct tier_part *part)
{
    clients_stop(scene, part);
    /* The backup may be older than the topic's tiering. */
    if (!scene_wait(scene, topic_is_tiered_or_unknown, scene, "tiering is turned on again")) {
        return false;
    }
    sim_reached(scene->world, "tier: read after a restore of the metadata");
    /* The old controllers may still run. */
    if (!uuid_is_zero(tier_store_id(peek_image(scene->cluster))) &&
        !operator_requests(scene->world, scene->cluster, TIER_FORCE_CLAIM)) {
        sim_fail(scene->world, "E3: the restored cluster cannot claim its folder");
    }
    return restored_records_stay(scene, part, part->bucket.archive->removed_count);
}

/* --- a second cluster --- */

static void controllers_kill(const struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster_controller_count(cluster); i++) {
        sim_process_crash(cluster_controller(cluster, i), SIM_KILL);
    }
}

static bool claim_is_newer_than_twin(void *context)
{
    const struct tier_part *part = context;

    /* The twin's disks may have the next claim uncommitted, and a claim is stored before its successor is committed. */
    return ownership_of(part->bucket.scene->cluster).claim.number > part->twin.claim + 2;
}

/* The twin starts, and claims the folder, while the live controllers are stopped. The archive checks each deletion. */
static bool twin_claims_by_mistake(struct scene *scene, struct tier_part *part)
{
    struct sim_world *world = scene->world;
    struct cluster *twin = part->twin.cluster;

    clients_stop(scene, part);
    /* Without a newer claim, a copy at the addresses of a stopped owner is the owner. */
    if (part->twin.kind == TWIN_CLONED && !scene_wait(scene, claim_is_newer_than_twin, part, "the claim is renewed")) {
        return false;
    }
    controllers_kill(scene->cluster);
    cluster_start(twin);
    operator_allows_deletion(world, twin);
    if (!scene_wait(scene, cluster_is_guest, twin, "T2: the twin becomes a guest")) {
        return false;
    }
    sim_store_protect(part->bucket.store, NULL);
    if (!operator_requests(world, twin, TIER_CLAIM)) {
        sim_fail(world, "T3: the folder of a silent cluster cannot be claimed");
    }
    sim_run_for(world, 2 * RESUMED_NS);
    for (unsigned i = 0; i < scene->shape.controllers; i++) {
        sim_process_start(cluster_controller(scene->cluster, i));
    }
    if (!scene_wait(scene, cluster_is_contested, twin, "T3: the twin learns that the former owner runs")) {
        return false;
    }
    controllers_kill(twin);
    for (unsigned i = 0; i < scene->shape.nodes; i++) {
        sim_process_crash(cluster_node(twin, i), SIM_KILL);
    }
    if (!operator_requests(world, scene->cluster, TIER_CLAIM)) {
        sim_fail(world, "T3: the folder cannot be claimed back");
    }
    sim_reached(world, "tier: folder claimed back");
    return historian_sweep(&part->historian);
}

bool ending_twin(struct scene *scene, struct tier_part *part)
{
    static const char *const KINDS[] = {"tier: twin from a backup", "tier: twin moved", "tier: twin cloned"};
    struct sim_world *world = scene->world;
    struct prng *prng = sim_prng(world);
    struct twin *twin = &part->twin;

    scene_write_again(scene);
    sim_run_for(world, prng_below(prng, NS_PER_SECOND));
    twin_create(twin, world, scene->cluster, scene->shape, (enum twin_kind)prng_below(prng, TWIN_KIND_COUNT));
    sim_reached(world, KINDS[twin->kind]);
    if (prng_below(prng, 2) == 0) {
        sim_run_for(world, prng_below(prng, RESUMED_NS));
    }
    if (prng_below(prng, 2) == 0) {
        return twin_claims_by_mistake(scene, part);
    }
    /* Only the live cluster's next claim exposes a clone, so that must not be held up. */
    if (twin->kind != TWIN_CLONED) {
        bucket_storm(&part->bucket, false);
    }
    cluster_start(twin->cluster);
    operator_allows_deletion(world, twin->cluster);
    sim_run_for(world, prng_below(prng, RESUMED_NS));
    bucket_rest(&part->bucket);
    if (!scene_wait(scene, cluster_is_guest, twin->cluster, "T2: the twin becomes a guest")) {
        return false;
    }
    sim_run_for(world, RESUMED_NS);
    if (operator_requests(world, twin->cluster, TIER_CLAIM) || cluster_is_guest(scene->cluster)) {
        sim_fail(world, "T2: the live cluster has lost its folder");
    }
    return ending_lose_all_disks(scene, part);
}

/* --- repair --- */

bool ending_repair(struct scene *scene, struct tier_part *part)
{
    const struct archive *archive = part->bucket.archive;
    struct prng *prng = sim_prng(scene->world);
    struct store_key key;

    clients_stop(scene, part);
    for (size_t i = 0; i < archive->log_count; i++) {
        for (size_t k = 0; k < archive->logs[i].name_count; k++) {
            const char *name = archive->logs[i].names[k].text;

            if (store_name_parse(string_of(name), &key) && key.kind != STORE_KIND_DATA && prng_below(prng, 2) == 0) {
                (void)sim_store_damage(part->bucket.store, name, SIM_DAMAGE_FLIPPED,
                                       prng_below(prng, ENVELOPE_OVERHEAD));
            }
        }
    }
    process_restart(cluster_node(scene->cluster, (unsigned)prng_below(prng, scene->shape.nodes)));
    /* The archive would notice a loss. The consent is for the gaps that unclean elections have left. */
    if (!operator_requests(scene->world, scene->cluster, TIER_FORCE_REPAIR)) {
        sim_fail(scene->world, "E7: the repair is refused");
    }
    sim_reached(scene->world, "tier: manifests repaired");
    return historian_sweep(&part->historian) && bucket_settles(&part->bucket);
}
