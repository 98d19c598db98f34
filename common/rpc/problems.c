/* See problems.h. */
#include "common/rpc/problems.h"

#include "common/audit/audit_log.h"
#include "common/base/format.h"
#include "common/config/cluster/cluster_acls.h"
#include "common/config/members.h"
#include "common/env/disk.h"
#include "common/metadata/restore.h"
#include "common/metrics/exposition.h"
#include "common/rpc/verdict.h"
#include "common/tier/ownership.h"
#include "common/tier/removals.h"
#include "wire/describe_cluster.h"

#include <stdarg.h>
#include <stdio.h>

#define NOTICES_NAMED_MAX 3

/* The entry for one more problem, or NULL if the list is full of problems that are at least as severe. */
static struct describe_cluster_response_problems *next_entry(struct problems *problems, enum problem_severity severity)
{
    struct describe_cluster_response *response = problems->response;

    if (response->problems_count == 0) {
        response->problems = arena_need(problems->arena, PROBLEMS_MAX, sizeof(*response->problems));
    }
    if (response->problems_count < PROBLEMS_MAX - 1) {
        return &response->problems[response->problems_count++];
    }
    response->problems_count = PROBLEMS_MAX;
    response->problems[PROBLEMS_MAX - 1] = (struct describe_cluster_response_problems){
        .name = string_of(problem_kind(PROBLEM_PROBLEMS_OMITTED)->name),
        .severity = PROBLEM_NOTICE,
        .server_id = -1,
        .message = STRING("there are more problems than can be listed: solve these to see the others")};
    for (int32_t i = 0; i < PROBLEMS_MAX - 1; i++) {
        if (response->problems[i].severity < (int8_t)severity) {
            return &response->problems[i];
        }
    }
    return NULL;
}

static void add_formatted(struct problems *problems, enum problem_id id, struct problem_subject subject,
                          const char *format, va_list arguments)
{
    const struct problem_kind *kind = problem_kind(id);
    char message[PROBLEM_MESSAGE_MAX + 1];

    if (problems->set != NULL) {
        problems->set->has[id] = true;
        return;
    }
    format_message(message, sizeof(message), format, arguments);
    const struct describe_cluster_response_problems problem = {.name = string_of(kind->name),
                                                               .severity = (int8_t)kind->severity,
                                                               .message = string_of(message),
                                                               .server_id = subject.server_id,
                                                               .path = subject.path,
                                                               .directory_id = subject.directory_id};

    if (problems->list != NULL) {
        problem_list_add(problems->list, NULL, &problem);
        return;
    }
    struct describe_cluster_response_problems *entry = next_entry(problems, kind->severity);

    if (entry != NULL) {
        *entry = problem;
        entry->message = arena_copy_string(problems->arena, problem.message);
        entry->path = subject.path.size > 0 ? arena_copy_string(problems->arena, subject.path) : STRING("");
    }
}

void problems_add(struct problems *problems, enum problem_id id, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    add_formatted(problems, id, (struct problem_subject){.server_id = -1}, format, arguments);
    va_end(arguments);
}

void problems_add_about(struct problems *problems, enum problem_id id, struct problem_subject subject,
                        const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    add_formatted(problems, id, subject, format, arguments);
    va_end(arguments);
}

bool problems_have(const struct problems *problems, enum problem_id id)
{
    const struct describe_cluster_response *response = problems->response;
    const struct problem_kind *kind = problem_kind(id);

    if (response == NULL) {
        return problems->set->has[id];
    }
    for (int32_t i = 0; i < response->problems_count; i++) {
        if (response->problems[i].severity == (int8_t)kind->severity &&
            string_is(response->problems[i].name, kind->name)) {
            return true;
        }
    }
    return false;
}

void problems_add_audit(struct problems *problems, struct audit_log *log)
{
    if (log != NULL && audit_log_is_stalled(log)) {
        problems_add(problems, PROBLEM_AUDIT_LOG_STALLED,
                     "audit.log.file cannot be written, so administrative changes are refused: see the server's log");
    }
}

static const char *explain_old_cluster(const struct image *image)
{
    if (image_old_cluster_is_declared_gone(image)) {
        return "the old cluster's objects are kept until it has been stopped for log.remote.undelete.ms (by default a "
               "day), and are then deleted; nothing needs doing";
    }
    if (image_old_cluster_was_found(image, RESTORE_FOUND_RUNNING)) {
        return RESTORE_GONE_KEY " had no effect and was unset, because the old cluster was still running: unless this "
                                "is a drill, stop that cluster for good, and set it again";
    }
    return "the objects of the cluster that this one was restored from are never deleted: if that cluster is gone for "
           "good, run millrace config set cluster " RESTORE_GONE_KEY "=true";
}

/* Such as "orders-0 (offsets 0 to 99), orders-1 (offsets 0 to 7) and 3 more". */
static struct string name_notices(const struct image *image, enum backup_notice kind, struct arena *arena)
{
    const size_t count = tier_notice_count(image, kind);
    struct string text = STRING("");

    for (size_t i = 0; i < count && i < NOTICES_NAMED_MAX; i++) {
        const struct config_image notice = tier_notice_at(image, kind, i);
        const struct string detail =
            kind == NOTICE_GIVEN_UP ? arena_format(arena, " (%.*s)", STRING_ARGS(notice.value)) : STRING("");

        text = arena_format(arena, "%.*s%s%.*s%.*s", STRING_ARGS(text), i > 0 ? ", " : "", STRING_ARGS(notice.name),
                            STRING_ARGS(detail));
    }
    return count > NOTICES_NAMED_MAX
               ? arena_format(arena, "%.*s and %zu more", STRING_ARGS(text), count - NOTICES_NAMED_MAX)
               : text;
}

/* A new backup does not end the notice of damage, because whatever has removed the object may remove the next one. It
 * is not Unhealthy: the leader replaces the backup by itself, and a rolling restart does no harm meanwhile. */
static void problems_add_backup_notices(struct problems *problems, const struct image *image)
{
    const struct string damaged = name_notices(image, NOTICE_DAMAGED, problems->arena);
    const struct string given_up = name_notices(image, NOTICE_GIVEN_UP, problems->arena);

    if (damaged.size > 0) {
        problems_add(problems, PROBLEM_BACKUP_DAMAGED,
                     "an object of a backup of %.*s is missing or damaged: remove bucket rules that expire objects, "
                     "then run millrace store backup and millrace store repair",
                     STRING_ARGS(damaged));
    }
    if (given_up.size > 0) {
        problems_add(problems, PROBLEM_REMOVED_WITHOUT_BACKUP,
                     "removed records of %.*s have no backup of their own, so only earlier backups or records that "
                     "were set aside may have them: millrace store repair ends this notice",
                     STRING_ARGS(given_up));
    }
}

void problems_add_restore(struct problems *problems, const struct image *image)
{
    const struct tier_ownership ownership = tier_ownership_of(image);

    problems_add_backup_notices(problems, image);
    if (image_deletion_is_paused(image)) {
        problems_add(problems, PROBLEM_DELETION_PAUSED, RESTORE_PAUSE_NOTICE);
    }
    if (ownership.grace_ms != 0) {
        problems_add(problems, PROBLEM_OLD_CLUSTER_KEPT,
                     "%s; to delete what only that cluster needs: millrace store claim --force",
                     ownership.contested ? "the store's former owner has run since the claim, so its objects are kept "
                                           "and purges wait"
                                         : "the objects of the store's former owner are kept, and purges wait, for "
                                           "log.remote.undelete.ms after the claim");
    } else if (!uuid_is_zero(image_former_cluster_at(image, 0)) && !image_old_cluster_is_gone(image)) {
        problems_add(problems, PROBLEM_OLD_CLUSTER_KEPT, "%s", explain_old_cluster(image));
    }
}

void problems_add_restart(struct problems *problems, const struct config *config, struct disk *disk)
{
    const char *path = config_string(config, "restart.notice.file");
    uint64_t size;

    if (path != NULL && disk_file_size(disk, path, &size) == STATUS_OK) {
        problems_add(problems, PROBLEM_RESTART_PENDING,
                     "the server does not run what its deployment describes: unless an update is in progress, restart "
                     "the servers in turn (Restarting the servers, in kubernetes.md)");
    }
}

void problems_add_security(struct problems *problems, const struct config *config, const struct image *image,
                           bool controller)
{
    const struct acl_settings own = members_acl_settings(config);
    const struct cluster_acls_notice *notice =
        cluster_acls_notices(&own, image, config_int32(config, "node.id"), controller, problems->arena);

    for (const char **text = members_notices(config, problems->arena); *text != NULL; text++) {
        problems_add(problems, PROBLEM_MEMBERS_NOT_VERIFIED, "%s", *text);
    }
    for (; notice->name != NULL; notice++) {
        const bool missing = string_is(string_of(notice->name), problem_kind(PROBLEM_AUTHORIZER_MISSING)->name);

        problems_add(problems, missing ? PROBLEM_AUTHORIZER_MISSING : PROBLEM_ACL_SETTINGS_DIFFER, "%s",
                     notice->message);
    }
    if (config_has_text_anywhere(config, "sasl.member.alternate.password")) {
        problems_add(problems, PROBLEM_TWO_MEMBER_PASSWORDS,
                     "the members' user has a second password; once all servers use the new one, remove "
                     "sasl.member.alternate.password and restart them in turn");
    }
}

void problem_set_write_metric(const struct problem_set *set, struct exposition *out)
{
    exposition_family(out, METRIC_GAUGE, "millrace_problem",
                      "Always 1; a problem that is present. Only the active controller reports those of the whole "
                      "cluster.");
    for (int id = 0; id < PROBLEM_COUNT; id++) {
        const struct problem_kind *kind = problem_kind((enum problem_id)id);
        const struct metric_label labels[] = {{"name", string_of(kind->name)},
                                              {"severity", string_of(problem_severity_name(kind->severity))}};

        if (set->has[id]) {
            exposition_count(out, labels, ARRAY_COUNT(labels), 1);
        }
    }
}
