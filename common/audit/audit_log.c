/* See audit_log.h.
 *
 *     any thread --> submitted --the loop adds the time--> queued --> writing --a worker--> the file
 */
#include "common/audit/audit_log.h"

#include "common/acl/groups.h"
#include "common/audit/audit_budget.h"
#include "common/audit/audit_file.h"
#include "common/audit/audit_recent.h"
#include "common/base/assert.h"
#include "common/base/map.h"
#include "common/base/memory.h"
#include "common/metrics/exposition.h"
#include "common/trace/trace.h"

#include <pthread.h>
#include <stdio.h>

/* With so many unwritten bytes, events other than changes are only counted... */
#define PENDING_BYTES_FOR_FLOODS ((size_t)4 * 1024 * 1024)
/* ... and with so many, changes are refused. */
#define PENDING_BYTES_MAX ((size_t)32 * 1024 * 1024)
/* About what audit_record_line adds to a record. */
#define LINE_PREFIX_BYTES 80
#define EVENT_STOPPED "audit_stopped"

struct entry {
    struct list link;
    const char *event;
    struct buffer text;
    int64_t time_ms;
    bool is_change;
    struct env *env;          /* of `done` */
    struct env_message *done; /* NULL: nobody waits, or no longer */
    size_t line_end;          /* the worker's: the offset of the end of its line in the batch */
};

/* The events of one kind, principal and address in the current window. */
struct source {
    struct list link; /* in `source_parts` */
    enum audit_event event;
    struct audit_actor actor; /* the strings follow the structure */
    uint32_t written;
    uint64_t suppressed;
};

struct counters {
    uint64_t events[AUDIT_EVENTS];
    uint64_t suppressed[AUDIT_EVENTS];
    uint64_t changes_refused;
    uint64_t write_errors;
    size_t pending_bytes;
    bool stalled; /* only the loop changes it */
};

struct audit_log {
    struct env *env;
    struct audit_options options;
    struct audit_file file;
    struct file *lock;

    pthread_mutex_t mutex; /* guards this group */
    struct list submitted;
    struct map sources;
    struct fair_limit source_parts; /* the same sources, by user */
    struct audit_budget change_budget;
    struct audit_budget event_budget;
    struct audit_budget access_budget;
    struct audit_recent accesses;
    uint64_t others[AUDIT_EVENTS]; /* suppressed events that have no source */
    struct counters counters;
    struct env_message wake;
    bool waking;      /* `wake` is on its way */
    bool window_open; /* events have been counted since the last summary, or a budget or `accesses` is aging */

    /* The loop's. While `busy`, the worker reads `writing` and sets the two results. */
    struct list queued;
    struct list writing;
    struct env_timer window_timer;
    struct env_timer write_timer; /* while `busy`, the patience; else the delay after a failure */
    struct env_job job;
    bool busy;
    enum status status;
    size_t stored;
};

static void lock(struct audit_log *log)
{
    ASSERT(pthread_mutex_lock(&log->mutex) == 0);
}

static void unlock(struct audit_log *log)
{
    ASSERT(pthread_mutex_unlock(&log->mutex) == 0);
}

static void unlock_and_wake(struct audit_log *log)
{
    const bool waking = log->waking;

    log->waking = true;
    unlock(log);
    if (!waking) {
        env_post(log->env, &log->wake);
    }
}

/* With the lock. */
static struct entry *add_entry(struct audit_log *log, const char *event, struct audit_record *record)
{
    struct entry *entry = memory_alloc_zero(1, sizeof(*entry));

    json_end_object(&record->json);
    entry->event = event;
    entry->text = record->text;
    list_init(&entry->link);
    list_append(&log->submitted, &entry->link);
    log->counters.pending_bytes += entry->text.size;
    return entry;
}

/* --- writing --- */

static void write_batch(struct env_job *job)
{
    struct audit_log *log = CONTAINER_OF(job, struct audit_log, job);
    struct buffer lines;

    buffer_init(&lines);
    LIST_EACH(link, &log->writing)
    {
        struct entry *entry = LIST_ENTRY(link, struct entry, link);

        audit_record_line(buffer_bytes(&entry->text), entry->time_ms, log->options.server, entry->event, &lines);
        entry->line_end = lines.size;
    }
    log->status = audit_file_append(&log->file, buffer_bytes(&lines), &log->stored);
    buffer_deinit(&lines);
}

static void release(struct entry *entry)
{
    if (entry->done != NULL) {
        env_post(entry->env, entry->done);
        entry->done = NULL;
    }
}

static void free_entries(struct audit_log *log, size_t line_end_max)
{
    size_t bytes = 0;

    for (struct list *link = log->writing.next; link != &log->writing;) {
        struct entry *entry = LIST_ENTRY(link, struct entry, link);

        link = link->next;
        if (entry->line_end <= line_end_max) {
            release(entry);
            bytes += entry->text.size;
            list_remove(&entry->link);
            buffer_deinit(&entry->text);
            memory_free(entry);
        }
    }
    lock(log);
    log->counters.pending_bytes -= bytes;
    unlock(log);
}

static struct string text_of(const struct entry *entry)
{
    return (struct string){(const char *)entry->text.data, entry->text.size};
}

/* Lets clients have their responses before the records are durable. The process's log gets a copy, in case the server
 * crashes before the audit log recovers. */
static void release_unwritten(struct list *entries)
{
    LIST_EACH(link, entries)
    {
        struct entry *entry = LIST_ENTRY(link, struct entry, link);

        if (entry->done != NULL) {
            trace_warn("audit_record_delayed", T_STRING("record", text_of(entry)));
            release(entry);
        }
    }
}

static void set_stalled(struct audit_log *log, bool stalled)
{
    lock(log);
    log->counters.stalled = stalled;
    unlock(log);
}

static void stall(struct audit_log *log, enum status why)
{
    if (!log->counters.stalled) {
        set_stalled(log, true);
        trace_error("audit_log_stalled", T_TEXT("path", log->file.path), T_STATUS("why", why));
        release_unwritten(&log->writing);
        release_unwritten(&log->queued);
    }
}

static void start_write(struct audit_log *log)
{
    list_move_all(&log->writing, &log->queued);
    if (!list_empty(&log->writing)) {
        log->busy = true;
        env_timer_start(log->env, &log->write_timer, AUDIT_PATIENCE_NS);
        /* Not the lane for syncs: a hung audit disk must not take a thread from the metadata log. */
        env_submit(log->env, ENV_LANE_WRITE, &log->job);
    }
}

static void retry_later(struct audit_log *log)
{
    lock(log);
    log->counters.write_errors++;
    unlock(log);
    stall(log, log->status);
    env_timer_start(log->env, &log->write_timer, AUDIT_PATIENCE_NS);
}

static void write_done(struct env_job *job)
{
    struct audit_log *log = CONTAINER_OF(job, struct audit_log, job);

    log->busy = false;
    env_timer_stop(log->env, &log->write_timer);
    free_entries(log, log->stored);
    if (log->status != STATUS_OK) {
        retry_later(log);
        return;
    }
    if (log->counters.stalled) {
        set_stalled(log, false);
        trace_info("audit_log_resumed", T_TEXT("path", log->file.path));
    }
    start_write(log);
}

static void write_timer_fired(void *context)
{
    struct audit_log *log = context;

    if (log->busy) {
        stall(log, STATUS_TIMEOUT);
    } else {
        start_write(log);
    }
}

/* Moves the submitted entries to `queued`. */
static void take_submitted(struct audit_log *log)
{
    struct list taken;

    list_init(&taken);
    lock(log);
    list_move_all(&taken, &log->submitted);
    unlock(log);
    LIST_EACH(link, &taken)
    {
        LIST_ENTRY(link, struct entry, link)->time_ms = env_wall_ms(log->env);
    }
    if (log->counters.stalled) {
        release_unwritten(&taken);
    }
    list_move_all(&log->queued, &taken);
}

static void woken(struct env_message *message)
{
    struct audit_log *log = CONTAINER_OF(message, struct audit_log, wake);
    bool window_open;

    lock(log);
    log->waking = false;
    window_open = log->window_open;
    unlock(log);
    if (window_open && !env_timer_active(&log->window_timer)) {
        env_timer_start(log->env, &log->window_timer, AUDIT_WINDOW_NS);
    }
    take_submitted(log);
    if (!log->busy && !env_timer_active(&log->write_timer)) {
        start_write(log);
    }
}

/* Who answers for an event. A failed authentication may name anybody, so all of those count as one user's. */
static uint64_t user_of(enum audit_event event, uint64_t named)
{
    return event == AUDIT_AUTHENTICATION_FAILURE ? fair_user_id(STRING_NULL) : named;
}

void audit_log_submit(struct audit_log *log, enum audit_event event, struct audit_record *record)
{
    lock(log);
    audit_budget_charge(&log->event_budget, user_of(event, record->user), record->text.size + LINE_PREFIX_BYTES);
    log->window_open = true;
    (void)add_entry(log, audit_event_name(event), record);
    unlock_and_wake(log);
}

void audit_log_submit_change(struct audit_log *log, struct audit_record *record, struct env *env,
                             struct env_message *done)
{
    struct entry *entry;

    lock(log);
    log->counters.events[AUDIT_CHANGE]++;
    audit_budget_charge(&log->change_budget, record->user, record->text.size + LINE_PREFIX_BYTES);
    log->window_open = true;
    entry = add_entry(log, audit_event_name(AUDIT_CHANGE), record);
    entry->is_change = true;
    entry->env = env;
    entry->done = done;
    unlock_and_wake(log);
}

bool audit_log_is_stalled(struct audit_log *log)
{
    bool stalled;

    lock(log);
    stalled = log->counters.stalled;
    unlock(log);
    return stalled;
}

bool audit_log_allows_change(struct audit_log *log)
{
    bool allowed;

    lock(log);
    allowed = !log->counters.stalled && log->counters.pending_bytes < PENDING_BYTES_MAX;
    log->counters.changes_refused += allowed ? 0 : 1;
    unlock(log);
    return allowed;
}

bool audit_log_has_room_for(struct audit_log *log, struct string principal)
{
    const uint64_t user = fair_user_id(principal);
    bool allowed;

    lock(log);
    allowed = audit_budget_allows(&log->change_budget, user);
    unlock(log);
    return allowed;
}

/* --- floods --- */

static bool source_equal(const void *value, const void *key)
{
    const struct source *a = value;
    const struct source *b = key;

    return a->event == b->event && string_equal(a->actor.principal, b->actor.principal) &&
           string_equal(a->actor.address, b->actor.address);
}

static struct string copy_to(char *into, struct string text)
{
    return text.data != NULL ? (struct string){memcpy(into, text.data, text.size), text.size} : text;
}

static void add_summary(struct audit_log *log, enum audit_event event, const struct audit_actor *actor, uint64_t count)
{
    struct audit_record record;

    if (count > 0) {
        audit_record_begin(&record, actor);
        json_member_text(&record.json, "suppressed_event", audit_event_name(event));
        json_member_number(&record.json, "count", (int64_t)count);
        (void)add_entry(log, "suppressed", &record);
    }
}

static uint64_t source_hash(const struct source *source)
{
    return hash_u64(fair_user_id(source->actor.principal) + (uint64_t)source->event) ^
           fair_user_id(source->actor.address);
}

/* With the lock. Writes the count of the user's oldest source, and frees that source. */
static void close_source(struct audit_log *log, const struct fair_user *user)
{
    struct source *source = LIST_ENTRY(user->items.next, struct source, link);

    add_summary(log, source->event, &source->actor, source->suppressed);
    (void)map_remove(&log->sources, source_hash(source), source);
    fair_limit_remove(&log->source_parts, user->id, 1, &source->link);
    memory_free(source);
}

/* With the lock. NULL: the window has too many sources. */
static struct source *find_source(struct audit_log *log, const struct source *key, uint64_t hash, uint64_t user)
{
    struct source *source = map_find(&log->sources, hash, source_equal, key);
    const struct audit_actor *actor = &key->actor;

    if (source == NULL && log->sources.count == AUDIT_SOURCES_MAX &&
        log->counters.pending_bytes < PENDING_BYTES_FOR_FLOODS) {
        const struct fair_user *donor = fair_limit_donor(&log->source_parts, user, 1);

        if (donor != NULL) {
            close_source(log, donor);
        }
    }
    if (source == NULL && log->sources.count < AUDIT_SOURCES_MAX) {
        source = memory_alloc_zero(1, sizeof(*source) + actor->principal.size + actor->address.size);
        source->event = key->event;
        source->actor.principal = copy_to((char *)(source + 1), actor->principal);
        source->actor.address = copy_to((char *)(source + 1) + actor->principal.size, actor->address);
        map_insert(&log->sources, hash, source);
        fair_limit_add(&log->source_parts, user, 1, &source->link);
    }
    return source;
}

bool audit_log_wants(struct audit_log *log, enum audit_event event, const struct audit_actor *actor)
{
    const struct source key = {.event = event, .actor = *actor};
    struct source *source;
    uint64_t hash;
    uint64_t user;
    bool wanted;

    if (log == NULL) {
        return false;
    }
    hash = source_hash(&key);
    user = user_of(event, fair_user_id(actor->principal));
    lock(log);
    source = find_source(log, &key, hash, user);
    wanted = source != NULL && source->written < AUDIT_BURST &&
             log->counters.pending_bytes < PENDING_BYTES_FOR_FLOODS && audit_budget_allows(&log->event_budget, user);
    log->counters.events[event]++;
    if (wanted) {
        source->written++;
    } else {
        (*(source != NULL ? &source->suppressed : &log->others[event]))++;
        log->counters.suppressed[event]++;
    }
    if (log->window_open) {
        unlock(log);
    } else {
        log->window_open = true;
        unlock_and_wake(log);
    }
    return wanted;
}

/* With the lock. */
static void close_window(struct audit_log *log)
{
    while (log->sources.count > 0) {
        close_source(log, fair_limit_largest(&log->source_parts));
    }
    for (int event = 0; event < AUDIT_EVENTS; event++) {
        add_summary(log, (enum audit_event)event, &(struct audit_actor){0}, log->others[event]);
        log->others[event] = 0;
    }
    log->window_open = false;
}

static void window_ended(void *context)
{
    struct audit_log *log = context;

    lock(log);
    /* Otherwise the window is extended: counts take no more memory as they grow, but summaries would. */
    if (log->counters.pending_bytes < PENDING_BYTES_FOR_FLOODS) {
        close_window(log);
    }
    log->window_open |= audit_budget_restore(&log->change_budget, AUDIT_WINDOW_NS / NS_PER_SECOND);
    log->window_open |= audit_budget_restore(&log->event_budget, AUDIT_WINDOW_NS / NS_PER_SECOND);
    log->window_open |= audit_budget_restore(&log->access_budget, AUDIT_WINDOW_NS / NS_PER_SECOND);
    log->window_open |= audit_recent_age(&log->accesses, AUDIT_WINDOW_NS, AUDIT_REPEAT_NS);
    unlock_and_wake(log);
}

/* --- events --- */

void audit_log_authentication(struct audit_log *log, const struct audit_authentication *authentication)
{
    const enum audit_event event =
        authentication->failure == NULL ? AUDIT_AUTHENTICATION : AUDIT_AUTHENTICATION_FAILURE;
    struct audit_record record;

    if (!audit_log_wants(log, event, &authentication->actor)) {
        return;
    }
    audit_record_begin(&record, &authentication->actor);
    json_member_text(&record.json, "mechanism", authentication->mechanism);
    if (authentication->by_token) {
        json_member_bool(&record.json, "delegation_token", true);
    }
    if (authentication->groups.size > 0) {
        json_name(&record.json, "groups");
        json_begin_array(&record.json);
        for (struct string rest = authentication->groups; rest.size > 0;) {
            json_string(&record.json, acl_groups_take(&rest));
        }
        json_end_array(&record.json);
    }
    if (authentication->failure != NULL) {
        json_member_text(&record.json, "reason", authentication->failure);
    }
    audit_log_submit(log, event, &record);
}

void audit_log_denial(struct audit_log *log, const struct audit_denial *denial)
{
    struct audit_record record;

    if (!audit_log_wants(log, AUDIT_DENIAL, &denial->actor)) {
        return;
    }
    audit_record_begin(&record, &denial->actor);
    json_member_text(&record.json, "api", denial->api);
    json_member_text(&record.json, "reason", denial->operation != NULL ? "acl" : "members_only");
    if (denial->operation != NULL) {
        json_member_text(&record.json, "operation", denial->operation);
        json_member_text(&record.json, "resource_type", denial->resource_type);
        audit_record_string(&record, "resource", denial->resource);
    }
    audit_log_submit(log, AUDIT_DENIAL, &record);
}

static uint64_t access_key(const struct audit_access *access)
{
    const struct string parts[] = {access->actor.principal, access->actor.address, string_of(access->action),
                                   access->topic, access->queue};
    uint64_t key = 0;

    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        key = hash_u64(key) ^ fair_user_id(parts[i]);
    }
    return key;
}

static void describe_access(const struct audit_access *access, struct audit_record *record)
{
    audit_record_begin(record, &access->actor);
    json_member_text(&record->json, "action", access->action);
    audit_record_string(record, "topic", access->topic);
    if (access->queue.data != NULL) {
        audit_record_string(record, "queue", access->queue);
    }
    if (access->writes) {
        json_member_number(&record->json, "partition", access->partition);
        json_member_known(&record->json, "offset", access->offset);
        json_member_number(&record->json, "count", access->count);
        json_member_text(&record->json, "outcome", access->offset >= 0 ? "success" : "unknown");
    }
}

void audit_log_access(struct audit_log *log, const struct audit_access *access)
{
    const enum audit_event event = access->writes ? AUDIT_RECORDS_WRITTEN : AUDIT_RECORDS_READ;
    struct audit_record record;

    if (log == NULL) {
        return;
    }
    const uint64_t key = access_key(access);

    describe_access(access, &record);
    lock(log);
    const bool repeated = audit_recent_has(&log->accesses, key);

    /* Apart from the limits of other events, which a user could use up in order to read or write unnoticed. */
    if (!repeated && log->counters.pending_bytes < PENDING_BYTES_FOR_FLOODS &&
        audit_budget_allows(&log->access_budget, record.user)) {
        audit_recent_add(&log->accesses, key);
        audit_budget_charge(&log->access_budget, record.user, record.text.size + LINE_PREFIX_BYTES);
        log->counters.events[event]++;
        log->window_open = true;
        (void)add_entry(log, audit_event_name(event), &record);
        unlock_and_wake(log);
        return;
    }
    unlock(log);
    if ((access->writes || !repeated) && audit_log_wants(log, event, &access->actor)) {
        audit_log_submit(log, event, &record);
    } else {
        buffer_deinit(&record.text);
    }
}

/* --- metrics --- */

static void write_by_event(struct exposition *out, const char *name, const char *help, const uint64_t *counts)
{
    exposition_family(out, METRIC_COUNTER, name, help);
    for (int event = 0; event < AUDIT_EVENTS; event++) {
        const struct metric_label label = {"event", string_of(audit_event_name((enum audit_event)event))};

        exposition_count(out, &label, 1, counts[event]);
    }
}

static void write_counters(const struct counters *counters, struct exposition *out)
{
    const struct metric_row rows[] = {
        {METRIC_GAUGE, "millrace_audit_stalled", "1 while the audit log cannot be written and changes are refused.",
         counters->stalled ? 1 : 0},
        {METRIC_GAUGE, "millrace_audit_pending_bytes", "Size of the audit records that are not yet on disk.",
         counters->pending_bytes},
        {METRIC_COUNTER, "millrace_audit_write_errors_total", "Failed attempts to write the audit log.",
         counters->write_errors},
        {METRIC_COUNTER, "millrace_audit_changes_refused_total",
         "Administrative requests that were refused because the audit log could not be written.",
         counters->changes_refused},
    };

    write_by_event(out, "millrace_audit_events_total", "Audit events, written or suppressed.", counters->events);
    write_by_event(out, "millrace_audit_events_suppressed_total",
                   "Audit events that were counted instead of being written one by one.", counters->suppressed);
    exposition_rows(out, rows, ARRAY_COUNT(rows));
}

void audit_log_metrics(struct audit_log *log, struct exposition *out)
{
    struct counters counters;

    if (log != NULL) {
        lock(log);
        counters = log->counters;
        unlock(log);
        write_counters(&counters, out);
    }
}

/* --- start and end, when no other thread uses the log --- */

static enum status write_now(struct audit_log *log, const char *event, struct audit_record *record)
{
    (void)add_entry(log, event, record);
    take_submitted(log);
    list_move_all(&log->writing, &log->queued);
    write_batch(&log->job);
    free_entries(log, log->stored);
    return log->status;
}

static enum status open_file(struct audit_log *log)
{
    struct audit_record record;
    char path[DISK_PATH_MAX];
    char end[64];
    enum status status;

    if (strlen(log->file.path) >= AUDIT_PATH_MAX) {
        return STATUS_TOO_LARGE;
    }
    (void)snprintf(path, sizeof(path), "%s.lock", log->file.path);
    status = disk_lock(log->file.disk, path, &log->lock);
    status = status == STATUS_OK ? audit_file_read_end(&log->file, end, sizeof(end)) : status;
    if (status != STATUS_OK) {
        return status;
    }
    audit_record_begin(&record, NULL);
    if (end[0] == '\0') {
        json_member_text(&record.json, "previous_run", "none");
    } else if (strstr(end, "\"event\":\"" EVENT_STOPPED "\"}\n") != NULL) {
        json_member_text(&record.json, "previous_run", "complete");
    } else {
        json_member_text(&record.json, "previous_run", "incomplete");
        trace_warn("audit_log_incomplete", T_TEXT("path", log->file.path));
    }
    status = write_now(log, "audit_started", &record);
    /* A full disk is no configuration error, and only a running server can serve its logs and delete old ones. */
    if (status == STATUS_NO_SPACE) {
        retry_later(log);
        return STATUS_OK;
    }
    return status;
}

static void free_log(struct audit_log *log)
{
    free_entries(log, SIZE_MAX);
    map_deinit(&log->sources);
    fair_limit_deinit(&log->source_parts);
    audit_budget_deinit(&log->change_budget);
    audit_budget_deinit(&log->event_budget);
    audit_budget_deinit(&log->access_budget);
    file_unref(log->lock);
    (void)pthread_mutex_destroy(&log->mutex);
    memory_free(log);
}

enum status audit_log_create(struct env *env, const struct audit_options *options, struct audit_log **log)
{
    struct audit_log *created;
    enum status status;

    *log = NULL;
    if (options->path == NULL) {
        return STATUS_OK;
    }
    created = memory_alloc_zero(1, sizeof(*created));
    created->env = env;
    created->options = *options;
    created->file = (struct audit_file){env->disk, options->path, options->file_bytes_max, options->backups};
    created->wake.deliver = woken;
    created->job = (struct env_job){.work = write_batch, .done = write_done};
    ASSERT(pthread_mutex_init(&created->mutex, NULL) == 0);
    map_init(&created->sources);
    fair_limit_init(&created->source_parts);
    audit_budget_init(&created->change_budget, options->file_bytes_max, options->backups);
    audit_budget_init(&created->event_budget, options->file_bytes_max, options->backups);
    audit_budget_init(&created->access_budget, options->file_bytes_max, options->backups);
    list_init(&created->submitted);
    list_init(&created->queued);
    list_init(&created->writing);
    env_timer_init(&created->window_timer, window_ended, created);
    env_timer_init(&created->write_timer, write_timer_fired, created);
    status = open_file(created);
    if (status != STATUS_OK) {
        free_log(created);
        return status;
    }
    *log = created;
    return STATUS_OK;
}

void audit_log_destroy(struct audit_log *log)
{
    struct audit_record record;

    if (log == NULL) {
        return;
    }
    ASSERT(!log->busy && !log->waking);
    env_timer_stop(log->env, &log->window_timer);
    env_timer_stop(log->env, &log->write_timer);
    close_window(log);
    audit_record_begin(&record, NULL);
    if (write_now(log, EVENT_STOPPED, &record) != STATUS_OK) {
        uint64_t changes = 0;

        LIST_EACH(link, &log->writing)
        {
            changes += LIST_ENTRY(link, struct entry, link)->is_change ? 1 : 0;
        }
        trace_error("audit_records_lost", T_TEXT("path", log->file.path), T_STATUS("why", log->status),
                    T_UINT("changes", changes));
    }
    free_log(log);
}
