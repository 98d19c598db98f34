/* Carries the partitions' requests to the controllers from their own loops to the first loop, and the outcomes back:
 * ISR proposals, directory assignments, lost records, resignations and log end offsets. */
#include "common/base/memory.h"
#include "storage-node/backup/backups.h"
#include "storage-node/tier/remote_producers.h"
#include "storage-node/cluster/alter_partition_sender.h"
#include "storage-node/cluster/directory_assignments.h"
#include "storage-node/log_dirs/partition_paths.h"
#include "storage-node/node/node_private.h"

/* Goes from the partition's shard to the first one, and back with the outcome. The partition's loop may have ended once
 * the node stops, so the first shard then frees the call instead of returning it. */
struct isr_call {
    struct shard_call call;
    struct isr_proposal proposal;
};

static void isr_call_done(struct shard_call *call)
{
    struct isr_call *isr = CONTAINER_OF(call, struct isr_call, call);
    const struct isr_proposal *proposal = &isr->proposal;
    struct partition *partition = replica_set_find(&call->home->replicas, proposal->topic_id, proposal->partition);

    if (partition != NULL && !call->home->replicas.stopping) {
        if (proposal->committed) {
            partition_isr_committed(partition, proposal->leader_epoch, proposal->partition_epoch, proposal->isr,
                                    proposal->isr_count, proposal->has_eligible);
        } else {
            partition_isr_answered(partition, proposal->partition_epoch, proposal->answer);
        }
    }
    memory_free(isr);
}

static void isr_call_return(struct isr_proposal *proposal)
{
    struct isr_call *isr = CONTAINER_OF(proposal, struct isr_call, proposal);

    if (node_of_shard(isr->call.shard)->stop_round_started) {
        memory_free(isr);
        return;
    }
    shard_call_return(&isr->call);
}

static void isr_call_run(struct shard_call *call)
{
    struct isr_call *isr = CONTAINER_OF(call, struct isr_call, call);
    const struct node *node = node_of_shard(call->shard);

    if (node->alter_partition_sender == NULL) {
        memory_free(isr); /* the sender has been stopped */
        return;
    }
    alter_partition_sender_add(node->alter_partition_sender, &isr->proposal);
}

/* The controllers reject an ISR with a member that is fenced or in controlled shutdown. A node that is shutting down
 * keeps fetching until it exits, so it would be proposed again and again. */
static bool shard_may_propose(const struct shard *shard, const struct isr_member *isr, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct broker_image *broker = image_broker(shard->image, isr[i].id);

        if (broker == NULL || broker->fenced || broker->in_controlled_shutdown) {
            return false;
        }
    }
    return true;
}

static bool broker_is_at(const struct broker_image *broker, struct string address)
{
    if (broker == NULL) {
        return false;
    }
    for (int32_t i = 0; i < broker->endpoint_count; i++) {
        if (string_equal(broker->endpoints[i].host, address)) {
            return true;
        }
    }
    return false;
}

bool node_expects(const struct node *node, const struct net_accepted *accepted)
{
    char text[NET_ADDRESS_TEXT_MAX];
    struct string address = {text, 0};
    const char *port;

    if (!rpc_gate_is_narrow(&node->gate)) {
        return false;
    }
    net_accepted_peer(node->env->net, accepted, text);
    port = strrchr(text, ':');
    address.size = port != NULL ? (size_t)(port - text) : 0;
    /* This node's own address does not identify a peer: clients may run on the same host. */
    if (address.size == 0 || broker_is_at(image_broker(node->image, node->id), address)) {
        return false;
    }
    for (size_t i = 0; i < image_broker_count(node->image); i++) {
        if (broker_is_at(image_broker_at(node->image, i), address)) {
            return true;
        }
    }
    return false;
}

void shard_isr_proposed(void *context, struct partition *partition, const struct isr_member *isr, size_t count)
{
    struct shard *shard = context;
    struct isr_call *call;

    if (!shard_may_propose(shard, isr, count)) {
        partition_isr_answered(partition, partition->role.partition_epoch, ISR_REFUSED);
        return;
    }
    call = memory_alloc_zero(1, sizeof(*call));
    call->proposal.done = isr_call_return;
    call->proposal.topic_id = partition->topic->id;
    call->proposal.partition = partition->index;
    call->proposal.leader_epoch = partition->role.leader_epoch;
    call->proposal.partition_epoch = partition->role.partition_epoch;
    call->proposal.isr_count = (int16_t)count;
    memcpy(call->proposal.isr, isr, count * sizeof(*isr));
    call->call = (struct shard_call){
        .home = shard, .shard = &shard->service->shards[0], .run = isr_call_run, .done = isr_call_done};
    shard_call(&call->call);
}

/* --- directory assignments and lost records --- */

struct replica_report {
    struct env_message message;
    struct list link;
    struct node *node;
    struct shard *shard;
    struct uuid topic_id;
    int32_t partition;
    uint16_t directory;
    uint16_t source; /* of a move */
    int64_t known_end; /* of a loss: the end offset that the log should have had */
    struct uuid loss;  /* DIRECTORY_LOST or DIRECTORY_DISCARD; zero: the replica keeps its records */
    bool moved; /* the replica has just moved to `directory` */
    bool twice; /* after a move, the old copy may still be in `source` */
    bool noted; /* in the outcome of a loss: the controllers have recorded it */
};

/* The move's marker lasts only until the log is recovered, which may be before the old log directory is back. */
static void node_note_old_copy(const struct replica_report *report, struct string topic)
{
    const struct directories *directories = report->node->service.directories;
    char name[DISK_PATH_MAX];

    name[partition_path_name(name, topic, report->partition).size] = '\0';
    obsolete_copy_note(report->node->env->disk, directories_path(directories, report->directory),
                       directories_id(directories, report->source), name);
}

static void node_report_replica(struct replica_report *report)
{
    struct node *node = report->node;
    const struct topic_image *topic = image_topic_by_id(node->image, report->topic_id);
    struct partition_image row;
    const bool lost = !uuid_is_zero(report->loss);
    const bool dated = lost && topic != NULL && topic_image_partition(topic, report->partition, &row);

    if (report->moved && topic != NULL) {
        directories_move(node->service.directories, topic_image_name(topic), report->partition, report->directory);
    }
    if (report->twice && topic != NULL) {
        node_note_old_copy(report, topic_image_name(topic));
    }
    if (node->place_reports != NULL) {
        directory_assignments_add(node->place_reports, report->topic_id, report->partition,
                                  lost ? report->loss : directories_id(node->service.directories, report->directory),
                                  dated ? row.leader_epoch : -1);
    }
    memory_free(report);
}

/* Reports wait until the node has caught up with the metadata. A partition with lost records comes online once its role
 * shows the loss, and metadata that is still being replayed could show an earlier loss instead of this one. */
static void node_replica_reported(struct env_message *message)
{
    struct replica_report *report = CONTAINER_OF(message, struct replica_report, message);

    if (report->node->ready || report->node->stop_round_started) {
        node_report_replica(report);
    } else {
        list_append(&report->node->losses, &report->link);
    }
}

/* While the node replayed the metadata, a reassignment may have removed the replica and added it again. The new log may
 * have caught up and become the only one in sync; reporting the old loss would then take the partition offline. */
static void shard_confirm_loss(struct env_message *message)
{
    struct replica_report *report = CONTAINER_OF(message, struct replica_report, message);
    const struct partition *partition = replica_set_find(&report->shard->replicas, report->topic_id, report->partition);

    if (partition != NULL && partition->state == PARTITION_ONLINE &&
        partition_log_end_offset(partition->log) >= report->known_end) {
        memory_free(report);
        return;
    }
    report->message.deliver = node_replica_reported;
    env_post(report->node->env, &report->message);
}

void node_tell_losses(struct node *node)
{
    struct list *link;

    while ((link = list_take_first(&node->losses)) != NULL) {
        struct replica_report *report = LIST_ENTRY(link, struct replica_report, link);

        if (!uuid_is_zero(report->loss) && !node->stop_round_started) {
            report->message.deliver = shard_confirm_loss;
            env_post(report->shard->env, &report->message);
        } else {
            node_report_replica(report);
        }
    }
}

static void shard_report(struct shard *shard, const struct partition *partition, struct replica_report what)
{
    struct replica_report *report = memory_alloc(sizeof(*report));

    *report = what;
    report->node = node_of_shard(shard);
    report->shard = shard;
    report->topic_id = partition->topic->id;
    report->partition = partition->index;
    report->directory = partition->directory;
    list_init(&report->link);
    report->message.deliver = node_replica_reported;
    env_post(report->node->env, &report->message);
}

void shard_records_lost(void *context, struct partition *partition, bool refusable)
{
    shard_report(context, partition,
                 (struct replica_report){.loss = refusable ? DIRECTORY_DISCARD : DIRECTORY_LOST,
                                         .known_end = partition->high_watermark});
}

void shard_tell_place(struct shard *shard, const struct partition *partition)
{
    shard_report(shard, partition, (struct replica_report){0});
}

void shard_replica_moved(void *context, struct partition *partition, uint16_t source, bool retired)
{
    shard_report(context, partition, (struct replica_report){.moved = true, .source = source, .twice = !retired});
}

/* --- resignations and takeovers --- */

struct resignation {
    struct env_message message;
    struct node *node;
    struct uuid kind; /* DIRECTORY_RESIGNED, DIRECTORY_TAKEOVER or DIRECTORY_UNCLEAN */
    struct uuid topic_id;
    int32_t partition;
    int32_t leader_epoch;
};

/* Until the node is ready its roles may come from old metadata. The replica resigns again if it has to. */
static void node_on_resignation(struct env_message *message)
{
    struct resignation *resignation = CONTAINER_OF(message, struct resignation, message);
    const struct node *node = resignation->node;

    if (node->ready && !node->stop_round_started) {
        directory_assignments_add(node->place_reports, resignation->topic_id, resignation->partition,
                                  resignation->kind, resignation->leader_epoch);
    }
    memory_free(resignation);
}

static void shard_request_election(void *context, const struct partition *partition, struct uuid kind)
{
    struct resignation *resignation = memory_alloc(sizeof(*resignation));

    *resignation = (struct resignation){.message.deliver = node_on_resignation,
                                        .node = node_of_shard(context),
                                        .kind = kind,
                                        .topic_id = partition->topic->id,
                                        .partition = partition->index,
                                        .leader_epoch = partition->role.leader_epoch};
    env_post(resignation->node->env, &resignation->message);
}

void shard_replica_resigns(void *context, struct partition *partition)
{
    shard_request_election(context, partition, DIRECTORY_RESIGNED);
}

void shard_replica_takes_over(void *context, struct partition *partition)
{
    shard_request_election(context, partition, DIRECTORY_TAKEOVER);
}

void shard_wait_expired(void *context, struct partition *partition)
{
    shard_request_election(context, partition, DIRECTORY_UNCLEAN);
}

/* --- log end offsets of leaderless partitions --- */

struct end_report {
    struct env_message message;
    struct node *node;
    struct log_end_report end;
    bool undisputed; /* the only replica is electable, unless its log directory is gone */
};

/* Whether the metadata assigns the partition's only replica to a log directory that this node does not have online. */
static bool node_lacks_directory(const struct node *node, const struct log_end_report *end)
{
    const struct directories *directories = node->service.directories;
    const struct topic_image *topic = image_topic_by_id(node->image, end->topic_id);
    struct partition_image row;

    if (topic == NULL || !topic_image_partition(topic, end->partition, &row) || row.directories == NULL) {
        return false;
    }
    for (size_t i = 0; i < directories_count(directories); i++) {
        if (uuid_equal(directories_id(directories, i), row.directories[0])) {
            return directories_failed(directories, i);
        }
    }
    return !uuid_is_zero(row.directories[0]);
}

static void node_end_reported(struct env_message *message)
{
    struct end_report *report = CONTAINER_OF(message, struct end_report, message);

    if (!report->node->stop_round_started &&
        (!report->undisputed || node_lacks_directory(report->node, &report->end))) {
        controller_link_tell_end(report->node->service.link, &report->end);
    }
    memory_free(report);
}

void shard_tell_end(struct shard *shard, const struct partition *partition)
{
    const struct partition_role *role = &partition->role;
    /* A restore clears both lists, and then needs even a sole replica's last epoch. */
    const bool undisputed = role->replica_count <= 1 && (role->isr_count > 0 || role->has_eligible);
    struct end_report *report;
    int64_t end;

    if (role->leader_id >= 0 || partition_is_elected(partition) || partition->state != PARTITION_ONLINE ||
        backups_withhold_end(shard->backups, partition)) {
        return;
    }
    end = partition_log_written_end(partition->log);
    report = memory_alloc(sizeof(*report));
    *report = (struct end_report){.node = node_of_shard(shard),
                                  .undisputed = undisputed,
                                  .end = {.topic_id = partition->topic->id,
                                          .partition = partition->index,
                                          .leader_epoch = partition->role.leader_epoch,
                                          /* The last record's epoch, not a later one without records. */
                                          .last_epoch = partition_log_epoch_of(partition->log, end - 1),
                                          .latest_epoch = partition_log_latest_epoch(partition->log),
                                          .offset = end}};
    report->message.deliver = node_end_reported;
    env_post(report->node->env, &report->message);
}

bool shard_remote_producers(void *context, const struct partition *partition, struct buffer *out)
{
    return remote_producers_load(context, partition, out);
}

/* --- the controllers' responses to lost records --- */

static void shard_on_loss_result(struct env_message *message)
{
    struct replica_report *report = CONTAINER_OF(message, struct replica_report, message);
    struct replica_set *set = &report->shard->replicas;
    struct partition *partition = replica_set_find(set, report->topic_id, report->partition);

    if (partition != NULL) {
        replica_set_loss_told(set, partition, report->noted);
    }
    memory_free(report);
}

void node_loss_told(void *context, struct uuid topic_id, int32_t partition, bool noted)
{
    struct node *node = context;
    struct replica_report *report;

    if (node->stop_round_started) {
        return; /* the partition's loop may end before a message reaches it */
    }
    report = memory_alloc_zero(1, sizeof(*report));
    report->shard = &node->service.shards[shard_of(&node->service.shards[0], topic_id, partition)];
    report->topic_id = topic_id;
    report->partition = partition;
    report->noted = noted;
    report->message.deliver = shard_on_loss_result;
    env_post(report->shard->env, &report->message);
}

void node_abandon_incarnation(void *context)
{
    struct node *node = context;

    node->options.fatal(node->options.context,
                        incarnation_abandon(&node->incarnation) == STATUS_OK
                            ? "a log directory is an older copy with an unfinished registration, which is now "
                              "discarded: start the node again"
                            : "cannot write to the first log directory: check its disk");
}

void node_note_outdated(void *context, struct uuid directory_id)
{
    struct node *node = context;

    /* The controllers take an inherited registration for a retry, and leave the outdated replicas eligible. */
    if (node->incarnation.inherited) {
        node_abandon_incarnation(node);
        return;
    }
    for (size_t i = 0; i < directories_count(node->service.directories); i++) {
        if (uuid_equal(directories_id(node->service.directories, i), directory_id)) {
            node->service.outdated_directories |= directory_bit((uint16_t)i);
        }
    }
}
