/* Decisions on their way through the quorum. */
#include "controller/machine/machine.h"

#include "common/base/assert.h"
#include "common/batch/record_batch.h"
#include "common/trace/trace.h"
#include "controller/state/partitions/election.h"

/* Whether a node changes, whose decision may have left elections undone; or a partition loses its leader, or the
 * setting changes by which it may get an unclean one. */
static bool may_need_elections(const struct record_list *records)
{
    for (size_t i = 0; i < records->count && records->leaderless == 0; i++) {
        const struct metadata_record *record = &records->records[i];

        if (record->type == METADATA_BROKER_REGISTRATION_CHANGE_RECORD ||
            record->type == METADATA_REGISTER_BROKER_RECORD || record->type == METADATA_UNREGISTER_BROKER_RECORD ||
            (record->type == METADATA_CONFIG_RECORD &&
             string_is(((const struct config_record *)record->message)->name, "unclean.leader.election.enable"))) {
            return true;
        }
    }
    return records->leaderless > 0;
}

static void call_refused(void *context)
{
    struct machine *machine = context;
    struct list *link;

    while ((link = list_take_first(&machine->refused)) != NULL) {
        struct machine_write *write = LIST_ENTRY(link, struct machine_write, link);

        write->done(write, write->refused);
    }
}

void writes_init(struct machine *machine)
{
    list_init(&machine->writes);
    list_init(&machine->refused);
    list_init(&machine->deliberated);
    env_hook_init(&machine->refused_hook, call_refused, machine);
}

static void refuse(struct machine_write *write, enum status why)
{
    write->refused = why;
    list_append(&write->machine->refused, &write->link);
    env_at_turn_end(write->machine->env, &write->machine->refused_hook);
}

/* Nothing is on its way any more: the committed image is the newest. */
static void settle(struct machine *machine)
{
    if (list_empty(&machine->writes)) {
        image_unref(machine->ahead);
        machine->ahead = NULL;
        machine->changes += machine->doubtful;
        machine->losses += machine->doubtful;
        machine->doubtful = false;
    }
}

void writes_abandon(struct machine *machine)
{
    machine->doubtful = !list_empty(&machine->writes);
    settle(machine);
}

static void forget_images(struct machine_write *write)
{
    image_unref(write->before);
    image_unref(write->after);
    write->before = NULL;
    write->after = NULL;
}

static void write_done(struct quorum_proposal *proposal, enum status status)
{
    struct machine_write *write = CONTAINER_OF(proposal, struct machine_write, proposal);
    struct machine *machine = write->machine;

    list_remove(&write->link);
    machine->writes_bytes -= write->size;
    forget_images(write);
    if (status == STATUS_OK && write->passed_over) {
        status = STATUS_NOT_LEADER;
    }
    if (status == STATUS_OK) {
        machine->tally.commits++;
        machine->tally.commit_ns += env_clock_ns(machine->env) - write->begun_ns;
    } else {
        /* What was decided after it stands on something that will not be. */
        machine->doubtful = true;
    }
    settle(machine);
    if (status == STATUS_OK && machine->active && !machine->failed) {
        sessions_arm(machine);
    }
    write->done(write, status);
}

static void write_start(struct machine *machine, struct machine_write *write)
{
    write->machine = machine;
    write->passed_over = false;
    list_init(&write->link);
    write->proposal = (struct quorum_proposal){.done = write_done};
    list_init(&write->proposal.link);
}

static size_t elections_max(const struct machine *machine)
{
    const size_t fitting = machine->options.quorum.entry_bytes_max / ELECTION_RECORD_BYTES;

    return fitting < 1 ? 1 : fitting < ELECTION_PARTITIONS_MAX ? fitting : ELECTION_PARTITIONS_MAX;
}

void machine_begin(struct machine *machine, struct arena *arena, struct record_list *records, struct decision *decision)
{
    ASSERT(machine_is_active(machine));
    record_list_init(records, arena);
    *decision = (struct decision){
        .image = machine_newest(machine),
        .config = machine->options.config,
        .arena = arena,
        .arena_before = arena->total,
        .records = records,
        .term = (int32_t)machine->term,
        .now_ms = env_wall_ms(machine->env),
        .seed = env_random(machine->env),
        .elections_max = elections_max(machine),
        .batch_bytes_max = machine->options.quorum.entry_bytes_max,
        .dynamic_quorum = machine_members(machine)->lineage != 0,
        .unclean_later = true,
        .now_ns = env_now_ns(machine->env),
    };
}

/* The decision's records as they go into the log. */
static void draft_batch(const struct decision *decision, struct machine_write *write)
{
    struct batch_header header;
    enum status status;

    write->offset = image_offset(decision->image) + 1;
    record_list_encode(decision->records, decision->now_ms, &write->batch);
    if (write->batch.size > decision->batch_bytes_max && decision->records->optional > 0) {
        record_list_truncate(decision->records, decision->records->count - decision->records->optional);
        decision->records->optional = 0;
        buffer_clear(&write->batch);
        record_list_encode(decision->records, decision->now_ms, &write->batch);
    }
    batch_assign((struct space){write->batch.data, write->batch.size}, write->offset, decision->term);
    status = batch_header_read(buffer_bytes(&write->batch), &header);
    ASSERT(status == STATUS_OK);
    write->term = decision->term;
    write->size = write->batch.size;
    write->crc = header.crc;
    write->before = image_ref(decision->image);
}

/* What the image becomes by them; none: they contradict it. */
static void draft_image(const struct decision *decision, struct machine_write *write)
{
    enum status status;

    write->after = image_ref(decision->image);
    status = image_apply_batch(&write->after, buffer_bytes(&write->batch));
    if (status != STATUS_OK) {
        /* Our mistake, but neither the log nor the process shall suffer from it. */
        trace_error("decision_refused", T_INT("offset", write->offset), T_STATUS("why", status));
        image_unref(write->after);
        write->after = NULL;
    }
}

void machine_draft(const struct decision *decision, struct machine_write *write)
{
    draft_batch(decision, write);
    draft_image(decision, write);
}

void machine_drop_draft(struct machine_write *write)
{
    forget_images(write);
    buffer_deinit(&write->batch);
}

struct image *writes_image(const struct machine *machine, const struct batch_header *header, size_t size)
{
    const struct machine_write *write;

    if (list_empty(&machine->writes)) {
        return NULL;
    }
    /* On the same image, at the same offset, of the same term: it can only be the same batch, as size and checksum
     * say. */
    write = LIST_ENTRY(machine->writes.next, struct machine_write, link);
    return write->before == machine->image && write->offset == header->base_offset &&
                   write->term == header->partition_leader_epoch && write->size == size && write->crc == header->crc
               ? write->after
               : NULL;
}

/* Whether there is room for the write in the quorum. */
static enum status judge_size(const struct machine *machine, const struct machine_write *write)
{
    const struct quorum_options *limits = &machine->options.quorum;

    if (write->size > limits->entry_bytes_max) {
        return STATUS_TOO_LARGE;
    }
    if (machine->writes_bytes > 0 && machine->writes_bytes + write->size > limits->inflight_bytes_max / 2) {
        return STATUS_FULL;
    }
    return STATUS_OK;
}

void machine_propose(struct machine *machine, const struct decision *decision, struct machine_write *write)
{
    const bool drafted = write->batch.size > 0;
    enum status status;

    ASSERT(machine_is_active(machine));
    ASSERT(write->done != NULL);
    if (!drafted) {
        draft_batch(decision, write);
    }
    ASSERT(write->before == machine_newest(machine));
    write_start(machine, write);
    status = judge_size(machine, write);
    if (status == STATUS_OK && !drafted) {
        draft_image(decision, write);
    }
    if (status == STATUS_OK && write->after == NULL) {
        status = STATUS_INVALID;
    }
    if (status != STATUS_OK) {
        machine_drop_draft(write);
        refuse(write, status);
        return;
    }
    image_unref(machine->ahead);
    machine->ahead = image_ref(write->after);
    machine->changes++;
    upkeep_schedule(machine);
    event_watch_schedule(machine);
    machine->tally.elections += decision->records->elections;
    machine->tally.unclean_elections += decision->records->unclean;
    if (may_need_elections(decision->records)) {
        elections_schedule(machine);
    }
    write->begun_ns = env_now_ns(machine->env);
    machine->writes_bytes += write->size;
    list_append(&machine->writes, &write->link);
    quorum_propose(machine->quorum, buffer_bytes(&write->batch), &write->proposal);
    buffer_deinit(&write->batch);
}

static void barrier_done(struct quorum_proposal *proposal, enum status status)
{
    struct machine_write *write = CONTAINER_OF(proposal, struct machine_write, proposal);

    list_remove(&write->link);
    write->done(write, status);
}

void machine_barrier(struct machine *machine, struct machine_write *write)
{
    ASSERT(machine_is_active(machine));
    write_start(machine, write);
    write->proposal.done = barrier_done;
    write->offset = -1;
    quorum_barrier(machine->quorum, &write->proposal);
}
