/* See findings.h. */
#include "cli/diagnose/findings.h"

#include "cli/text/integrity_text.h"
#include "common/base/format.h"
#include "common/config/members.h"
#include "common/env/disk_estimate.h"
#include "common/rpc/directory_problems.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

#define MESSAGE_MAX 1200
#define MS_PER_DAY 86400000.0
#define SKEW_WARNING_MS 2000
/* The default of log.message.timestamp.after.max.ms. */
#define SKEW_ERROR_MS 3600000
#define DISK_REPORTED_BYTES_PER_SECOND 100000
#define OPEN_FILES_MIN 16384
#define CONNECTIONS_USED_MAX 0.8

void findings_init(struct findings *findings)
{
    *findings = (struct findings){.last = &findings->first};
    arena_init(&findings->arena, SIZE_MAX / 2);
}

void findings_deinit(struct findings *findings)
{
    arena_deinit(&findings->arena);
}

static struct finding *append_finding(struct findings *findings, enum severity severity, const char *check,
                                      const char *advice, struct string message)
{
    struct finding *finding = arena_need(&findings->arena, 1, sizeof(*finding));

    *finding = (struct finding){.severity = severity,
                                .check = check,
                                .subject = arena_copy_string(&findings->arena, string_of(findings->subject)),
                                .message = arena_copy_string(&findings->arena, message),
                                .advice = advice,
                                .server_id = -1};
    *findings->last = finding;
    findings->last = &finding->next;
    findings->counts[severity]++;
    return finding;
}

void findings_add(struct findings *findings, enum severity severity, const char *check, const char *advice,
                  const char *format, ...)
{
    char message[MESSAGE_MAX];
    va_list list;

    va_start(list, format);
    format_message(message, sizeof(message), format, list);
    va_end(list);
    (void)append_finding(findings, severity, check, advice, string_of(message));
}

/* `kind` is NULL for a problem of a later release. */
static enum severity severity_of_problem(const struct findings *findings, enum problem_severity severity,
                                         const struct problem_kind *kind)
{
    const bool rejected = findings->production && kind != NULL && (kind->flags & PROBLEM_FAILS_PRODUCTION) != 0;

    return severity != PROBLEM_NOTICE || rejected ? SEVERITY_ERROR : SEVERITY_WARNING;
}

void findings_add_problem(struct findings *findings, enum problem_id id, const char *check, const char *format, ...)
{
    const struct problem_kind *kind = problem_kind(id);
    char message[MESSAGE_MAX];
    va_list list;

    va_start(list, format);
    format_message(message, sizeof(message), format, list);
    va_end(list);
    append_finding(findings, severity_of_problem(findings, kind->severity, kind), check, kind->remedy,
                   string_of(message))->problem = string_of(kind->name);
}

static bool names_its_subject(const struct listed_problem *problem)
{
    return problem->kind != NULL && (problem->kind->flags & PROBLEM_NAMES_SUBJECT) != 0;
}

static struct finding *find_repeated(const struct findings *findings, const struct listed_problem *problem)
{
    const bool measured = listed_problem_is(problem, PROBLEM_DISK_NEARLY_FULL) ||
                          listed_problem_is(problem, PROBLEM_CONNECTIONS_NEAR_LIMIT);

    for (struct finding *known = findings->first; known != NULL; known = known->next) {
        if (string_equal(known->problem, problem->name) &&
            ((names_its_subject(problem) && string_equal(known->message, problem->message)) ||
             (measured && string_is(known->subject, findings->subject)))) {
            return known;
        }
    }
    return NULL;
}

void findings_add_list(struct findings *findings, const char *check, const struct problem_list *list)
{
    for (const struct listed_problem *problem = list->first; problem != NULL; problem = problem->next) {
        const bool reported = problem->reporters != NULL;
        struct finding *finding = find_repeated(findings, problem);

        if (finding != NULL && reported) {
            continue;
        }
        if (finding == NULL) {
            finding = append_finding(findings, severity_of_problem(findings, problem->severity, problem->kind), check,
                                     NULL, problem->message);
            finding->problem = arena_copy_string(&findings->arena, problem->name);
            finding->server_id = problem->subject.server_id;
        }
        /* The command's own finding replaces the same one from a server, because scripts match its check. */
        finding->check = check;
        finding->subject = arena_copy_string(
            &findings->arena, string_of(reported && names_its_subject(problem) ? "cluster" : findings->subject));
        /* A server's message has the remedy in it. */
        finding->advice = !reported && problem->kind != NULL ? problem->kind->remedy : NULL;
    }
}

bool findings_have_problem(const struct findings *findings, enum problem_id id, int32_t server_id)
{
    const struct finding *each = findings->first;

    while (each != NULL && !(each->server_id == server_id && string_is(each->problem, problem_kind(id)->name))) {
        each = each->next;
    }
    return each != NULL;
}

void findings_excuse_address(struct findings *findings, const char *address, const char *advice)
{
    const struct string prefix = arena_format(&findings->arena, "%s: ", address);

    for (struct finding *each = findings->first; each != NULL; each = each->next) {
        if (each->severity == SEVERITY_ERROR && string_starts_with(each->message, prefix)) {
            each->severity = SEVERITY_WARNING;
            each->advice = advice;
            findings->counts[SEVERITY_ERROR]--;
            findings->counts[SEVERITY_WARNING]++;
        }
    }
}

bool finding_is_required_check(const struct finding *finding)
{
    /* The checklist does not ask for a complete scrub, which can take days. */
    return finding->severity == SEVERITY_UNCHECKED && strcmp(finding->check, "integrity") != 0;
}

bool finding_needs_action(const struct findings *findings, const struct finding *finding)
{
    return finding->severity >= SEVERITY_WARNING || (findings->production && finding_is_required_check(finding));
}

/* For a measurement, which is shown whether or not it is a problem. */
static void add_measurement(struct findings *findings, bool problem, enum problem_id id, const char *check,
                            struct string message)
{
    if (problem) {
        findings_add_problem(findings, id, check, "%.*s", STRING_ARGS(message));
    } else {
        (void)append_finding(findings, SEVERITY_OK, check, NULL, message);
    }
}

static const struct cause {
    enum status why;
    const char *check;
    const char *advice;
    const char *advertised_advice; /* NULL: the same */
} causes[] = {
    {STATUS_UNKNOWN_HOST, "host_name", "correct the host name, or add it to DNS",
     "set advertised.listeners to a name that clients can resolve, or add this name to their DNS"},
    {STATUS_LOOKUP_FAILED, "host_name", "check the host name and this machine's name servers (/etc/resolv.conf)",
     "set advertised.listeners to a name that clients can resolve, or check this machine's name servers"},
    {STATUS_REFUSED, "connection",
     "start the server, or correct the port; its listeners setting must name an interface that this machine reaches",
     "start the server, or set advertised.listeners to the host and port that clients reach it at, such as the "
     "published port of its container"},
    {STATUS_NO_TLS, "tls", "use security.protocol=PLAINTEXT or SASL_PLAINTEXT, or the port of a TLS listener", NULL},
    {STATUS_UNTRUSTED, "certificate",
     "set ssl.truststore.location to the CA that signed it; the server's keystore must include intermediate CAs", NULL},
    {STATUS_EXPIRED, "certificate", "renew the server's certificate, or correct this machine's clock", NULL},
    {STATUS_OTHER_HOST, "certificate",
     "connect by a name that is in the certificate, or issue one with this host as a subject alternative name",
     "issue a certificate with this host as a subject alternative name, or advertise a name that it has"},
    {STATUS_TLS_REFUSED, "client_certificate",
     "set ssl.keystore.location to a certificate that the server trusts, and check ssl.enabled.protocols", NULL},
    {STATUS_TLS_FAILED, "tls", "check ssl.enabled.protocols and ssl.cipher.suites; the server logs the cause", NULL},
    {STATUS_LOGIN_REFUSED, "authentication", "correct sasl.username and sasl.password, or the token", NULL},
    {STATUS_LOGIN_UNKNOWN, "authentication",
     "set sasl.mechanism to one of the listener's sasl.enabled.mechanisms; a listener without SASL needs "
     "security.protocol=PLAINTEXT or SSL",
     NULL},
    {STATUS_TIMEOUT, "connection",
     "check firewalls and routes, and that a Kafka listener has this port; a node that waits for its controllers does "
     "not respond either, so read its log or use --controllers",
     "open the firewall for this port, or set advertised.listeners to an address that clients can reach"},
    {STATUS_UNREACHABLE, "connection", "check the address and this machine's routes",
     "set advertised.listeners to an address that clients can reach, or give them a listener of their own"},
};

static const char *closing_advice(const struct failed_connection *attempt)
{
    if (!attempt->by_sasl) {
        return "if the listener requires SASL, set security.protocol=SASL_SSL or SASL_PLAINTEXT, sasl.username and "
               "sasl.password; otherwise check that it is a Kafka listener, and its log for connection_refused";
    }
    return "check that it is a Kafka listener, and its log for connection_refused and failed logins";
}

void judge_connection(struct findings *findings, const struct failed_connection *attempt)
{
    const char *kind = attempt->advertised ? "the advertised address " : "";

    if (attempt->peer_uses_tls) {
        findings_add(findings, SEVERITY_ERROR, "tls", "set security.protocol=SSL or SASL_SSL",
                     "%s%s requires TLS, but the client does not use it", kind, attempt->address);
        return;
    }
    for (size_t i = 0; i < ARRAY_COUNT(causes); i++) {
        const struct cause *cause = &causes[i];

        if (cause->why == attempt->why) {
            findings_add(findings, SEVERITY_ERROR, cause->check,
                         attempt->advertised && cause->advertised_advice != NULL ? cause->advertised_advice
                                                                                 : cause->advice,
                         "%s%s: %s", kind, attempt->address, status_text(attempt->why));
            return;
        }
    }
    if (attempt->why == STATUS_CLOSED || attempt->why == STATUS_END) {
        findings_add(findings, SEVERITY_ERROR, "closed", closing_advice(attempt), "%s%s closed the %sconnection", kind,
                     attempt->address, attempt->by_tls ? "TLS " : "");
    } else {
        findings_add(findings, SEVERITY_ERROR, "protocol", "use the port of a Kafka listener, not that of HTTP",
                     "%s%s does not respond as a Kafka server: %s", kind, attempt->address, status_text(attempt->why));
    }
}

static bool is_loopback(const char *host)
{
    return strcasecmp(host, "localhost") == 0 || members_host_is_loopback(string_of(host));
}

bool judge_advertised_host(struct findings *findings, const char *host, const char *bootstrap_host)
{
    static const char advice[] = "set advertised.listeners to a name or address at which clients reach the server";

    if (host[0] == '\0' || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0) {
        findings_add(findings, SEVERITY_ERROR, "advertised_address", advice,
                     "it advertises \"%s\", which is not the address of a machine", host);
        return false;
    }
    if (is_loopback(host) && !is_loopback(bootstrap_host)) {
        findings_add(findings, SEVERITY_WARNING, "advertised_address", advice,
                     "it advertises %s, so a client on another machine or in another container connects to itself",
                     host);
    }
    return true;
}

static void judge_clock(struct findings *findings, double server_ms, double sent_ms, double received_ms)
{
    /* Only what the round trip cannot explain. */
    const double ahead_ms = server_ms > received_ms ? server_ms - received_ms : 0;
    const double skew_ms = server_ms < sent_ms ? sent_ms - server_ms : ahead_ms;

    if (skew_ms <= SKEW_WARNING_MS) {
        findings_add(findings, SEVERITY_OK, "clock", NULL, "its clock agrees with this machine's");
        return;
    }
    const struct string message = arena_format(&findings->arena, "its clock is %.1f s %s this machine's",
                                               skew_ms / 1000, ahead_ms > 0 ? "ahead of" : "behind");

    /* The cluster may be healthy, but it refuses records with this machine's timestamps, or soon deletes them. */
    if (skew_ms > SKEW_ERROR_MS) {
        (void)append_finding(findings, SEVERITY_ERROR, "clock", problem_kind(PROBLEM_CLOCK_DIFFERS)->remedy, message);
    } else {
        add_measurement(findings, true, PROBLEM_CLOCK_DIFFERS, "clock", message);
    }
}

static void judge_limits(struct findings *findings, const struct describe_cluster_response_self *self)
{
    struct arena *arena = &findings->arena;

    if (self->open_files_limit >= 0) {
        add_measurement(findings, self->open_files_limit < OPEN_FILES_MIN, PROBLEM_OPEN_FILES_LOW, "open_files",
                        arena_format(arena, "it may open %" PRId64 " files and connections", self->open_files_limit));
    }
    if (self->connections_limit >= 0) {
        const bool tight = (double)self->connections >= CONNECTIONS_USED_MAX * (double)self->connections_limit;

        add_measurement(findings, tight, PROBLEM_CONNECTIONS_NEAR_LIMIT, "connections",
                        arena_format(arena, "%" PRId64 " of %" PRId64 " connections are open (limit: %.*s)",
                                     self->connections, self->connections_limit,
                                     STRING_ARGS(self->connections_limit_name)));
    }
}

static void judge_write_path(struct findings *findings, const struct describe_cluster_response_self_log_dirs *directory)
{
    const bool rounds = directory->write_path == WRITE_PATH_ROUNDS;

    if (!directory->write_ahead_log || (!rounds && directory->write_path != WRITE_PATH_WAL)) {
        return;
    }
    const struct string rates =
        directory->wal_per_second > 0 && directory->rounds_per_second > 0
            ? arena_format(&findings->arena, "the write-ahead log carries about %.0f MB/s and rounds %.0f MB/s",
                           (double)directory->wal_per_second / 1e6, (double)directory->rounds_per_second / 1e6)
            : STRING("the node has not compared the two paths, and does not on a disk with a latency of 0.5 ms or more "
                     "that carries less than 250 MB/s");

    add_measurement(findings, false, PROBLEM_DISK_SATURATED, "write_path",
                    arena_format(&findings->arena, "busy partitions in %.*s are synced %s; %.*s",
                                 STRING_ARGS(directory->path),
                                 rounds ? "in rounds, not through the write-ahead log" : "through the write-ahead log",
                                 STRING_ARGS(rates)));
}

static void judge_disk_load(struct findings *findings, const struct describe_cluster_response_self_log_dirs *directory)
{
    const bool saturated = directory->saturation_percent >= DISK_SATURATED_PERCENT;
    const double stored = (double)directory->stored_per_second;

    if (stored >= (saturated ? 1 : DISK_REPORTED_BYTES_PER_SECOND)) {
        add_measurement(findings, saturated, PROBLEM_DISK_SATURATED, "disk_load",
                        arena_format(&findings->arena,
                                     "the disk of %.*s is %s: it stores %.1f MB/s and writes %.2f bytes for each; "
                                     "writes queue %d%% of the time",
                                     STRING_ARGS(directory->path), saturated ? "saturated" : "not saturated",
                                     stored / 1e6, (double)directory->written_per_second / stored,
                                     directory->saturation_percent));
    }
    judge_write_path(findings, directory);
    if (directory->latency_us > 0) {
        const struct string rate =
            directory->rate_per_second >= DISK_REPORTED_BYTES_PER_SECOND
                ? arena_format(&findings->arena, "has sustained %.1f MB/s", (double)directory->rate_per_second / 1e6)
                : STRING("has not synced enough to show its rate");

        add_measurement(findings, false, PROBLEM_DISK_SATURATED, "disk_speed",
                        arena_format(&findings->arena, "the disk of %.*s takes %.2f ms for a write, and %.*s",
                                     STRING_ARGS(directory->path), (double)directory->latency_us / 1000,
                                     STRING_ARGS(rate)));
    }
}

static void judge_token_prefix(struct findings *findings, const struct setup_listener *listener)
{
    if (listener->unprefixed_tokens) {
        findings_add(findings, SEVERITY_WARNING, "oauth_prefix",
                     "set sasl.oauthbearer.user.prefix in every server's file, as docs/oauth.md describes",
                     "on listener %.*s, OAuth tokens have no prefix, so one can get the rights of a user with a "
                     "certificate, or also of a user with a password if the prefix is set to the empty text",
                     STRING_ARGS(listener->name));
    }
}

void judge_token_names(struct findings *findings, const struct describe_cluster_response_self *self)
{
    if (self->setup_count > 0) {
        for (int32_t i = 0; i < self->setup->listeners_count; i++) {
            judge_token_prefix(findings, &self->setup->listeners[i]);
        }
        judge_token_prefix(findings, &self->setup->http);
    }
}

void judge_self(struct findings *findings, const struct describe_cluster_response_self *self, int64_t sent_ms,
                int64_t received_ms)
{
    if (self->certificate_expiry_ms >= 0) {
        const double days = ((double)self->certificate_expiry_ms - (double)received_ms) / MS_PER_DAY;

        add_measurement(findings, days < CERTIFICATE_DAYS_MIN, PROBLEM_CERTIFICATE_EXPIRING, "certificate",
                        arena_format(&findings->arena, "its certificate expires in %.1f days", days));
    }
    judge_clock(findings, (double)self->now_ms, (double)sent_ms, (double)received_ms);
    judge_limits(findings, self);
    judge_token_names(findings, self);
    for (int32_t i = 0; i < self->log_dirs_count; i++) {
        const struct describe_cluster_response_self_log_dirs *directory = &self->log_dirs[i];

        /* Both methods are safe, so neither is a warning. */
        findings_add(findings, SEVERITY_OK, "sync_method", NULL, "%.*s (%.*s) %s: %.*s", STRING_ARGS(directory->path),
                     STRING_ARGS(directory->file_system),
                     directory->write_ahead_log ? "uses the write-ahead log"
                                                : "syncs each partition separately, without the write-ahead log",
                     STRING_ARGS(directory->reason));
        judge_disk_load(findings, directory);
    }
}

void judge_directory(struct findings *findings, int32_t node,
                     const struct describe_log_dirs_response_results *directory)
{
    struct problem_list list = {.arena = &findings->arena};
    struct problems problems = problem_list_sink(&list);

    problems_add_described_directory(&problems, node, directory);
    if (list.first != NULL) {
        findings_add_list(findings, "disk", &list);
    } else if (directory->usable_bytes < 0 || directory->total_bytes <= 0) {
        findings_add(findings, SEVERITY_UNCHECKED, "disk", NULL, "the free space of %.*s is not reported",
                     STRING_ARGS(directory->log_dir));
    } else {
        const double free_share = (double)directory->usable_bytes / (double)directory->total_bytes;

        add_measurement(findings, 100 * free_share < DISK_FREE_PERCENT_MIN, PROBLEM_DISK_NEARLY_FULL, "disk",
                        arena_format(&findings->arena, "the disk of %.*s is %.0f%% full",
                                     STRING_ARGS(directory->log_dir), 100 - 100 * free_share));
    }
}

void judge_integrity(struct findings *findings, const struct describe_cluster_response *response)
{
    struct integrity_totals totals = {0};
    enum severity severity = SEVERITY_OK;
    const char *advice = NULL;
    struct buffer text;

    integrity_totals_add(&totals, response);
    if (totals.damaged > 0 || totals.repaired > 0) {
        severity = SEVERITY_WARNING;
        advice = "check the node's disks, and look for more damage: millrace log scrub --wait";
    } else if (totals.nodes == 0 || totals.scrub_age_ms < 0) {
        severity = SEVERITY_UNCHECKED;
    }
    buffer_init(&text);
    integrity_append(&text, &totals, 1);
    findings_add(findings, severity, "integrity", advice, "integrity of its records: %.*s", (int)text.size,
                 (const char *)text.data);
    buffer_deinit(&text);
}

void judge_store(struct findings *findings, const struct tier_report *report)
{
    if (report->probe_error.data != NULL) {
        findings_add(findings, SEVERITY_ERROR, "store",
                     "give all servers the same remote.storage.* settings, a bucket that exists, and credentials that "
                     "may put, get, list and delete objects; a folder must be one file system that all have mounted",
                     "it cannot use the object store %.*s: %.*s", STRING_ARGS(report->store),
                     STRING_ARGS(report->probe_error));
    } else {
        findings_add(findings, SEVERITY_OK, "store", NULL,
                     "it wrote, read, listed and deleted an object in %.*s (%d ms)", STRING_ARGS(report->store),
                     report->probe_ms);
    }
}
