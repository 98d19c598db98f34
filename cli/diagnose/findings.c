/* See findings.h. */
#include "cli/diagnose/findings.h"

#include "cli/text/integrity_text.h"
#include "common/base/format.h"
#include "common/config/members.h"
#include "common/wire/error.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

#define MESSAGE_MAX 1200
#define MS_PER_DAY 86400000.0
#define SKEW_WARNING_MS 2000
/* The default of log.message.timestamp.after.max.ms. */
#define SKEW_ERROR_MS 3600000
#define DISK_FULL_BYTES (1 << 20)
/* As in the generated alert. */
#define DISK_FREE_MIN 0.15
#define DISK_SATURATED_PERCENT 70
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

void findings_add(struct findings *findings, enum severity severity, const char *check, const char *advice,
                  const char *format, ...)
{
    struct finding *finding = arena_need(&findings->arena, 1, sizeof(*finding));
    char message[MESSAGE_MAX];
    va_list list;

    va_start(list, format);
    format_message(message, sizeof(message), format, list);
    va_end(list);
    *finding = (struct finding){.severity = severity,
                                .check = check,
                                .subject = arena_copy_string(&findings->arena, string_of(findings->subject)),
                                .message = arena_copy_string(&findings->arena, string_of(message)),
                                .advice = advice};
    *findings->last = finding;
    findings->last = &finding->next;
    findings->counts[severity]++;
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
    findings_add(findings, skew_ms > SKEW_ERROR_MS ? SEVERITY_ERROR : SEVERITY_WARNING, "clock",
                 "synchronize both clocks by NTP: timestamps, retention, tokens and certificates depend on them",
                 "its clock is %.1f s %s this machine's", skew_ms / 1000, ahead_ms > 0 ? "ahead of" : "behind");
}

static void judge_limits(struct findings *findings, const struct describe_cluster_response_self *self)
{
    if (self->open_files_limit >= 0) {
        const bool low = self->open_files_limit < OPEN_FILES_MIN;

        findings_add(findings, low ? SEVERITY_WARNING : SEVERITY_OK, "open_files",
                     low ? "raise it to 100000 or more: LimitNOFILE in systemd, --ulimit nofile for a container" : NULL,
                     "it may open %" PRId64 " files and connections", self->open_files_limit);
    }
    if (self->connections_limit >= 0) {
        const bool tight = (double)self->connections >= CONNECTIONS_USED_MAX * (double)self->connections_limit;

        findings_add(findings, tight ? SEVERITY_WARNING : SEVERITY_OK, "connections",
                     tight ? "raise that limit, or find the clients with many connections: millrace client ls" : NULL,
                     "%" PRId64 " of %" PRId64 " connections are open (limit: %.*s)", self->connections,
                     self->connections_limit, STRING_ARGS(self->connections_limit_name));
    }
}

static void judge_disk_load(struct findings *findings, const struct describe_cluster_response_self_log_dirs *directory)
{
    const bool saturated = directory->saturation_percent >= DISK_SATURATED_PERCENT;
    const double stored = (double)directory->stored_per_second;

    if (stored >= (saturated ? 1 : DISK_REPORTED_BYTES_PER_SECOND)) {
        findings_add(findings, saturated ? SEVERITY_WARNING : SEVERITY_OK, "disk_load",
                     saturated ? "look for other users of the disk, add disks, or have producers compress and enlarge "
                                 "their batches (linger.ms)"
                               : NULL,
                     "the disk of %.*s is %s: it stores %.1f MB/s and writes %.2f bytes for each; writes queue %d%% of "
                     "the time",
                     STRING_ARGS(directory->path), saturated ? "saturated" : "not saturated", stored / 1e6,
                     (double)directory->written_per_second / stored, directory->saturation_percent);
    }
}

void judge_self(struct findings *findings, const struct describe_cluster_response_self *self, int64_t sent_ms,
                int64_t received_ms)
{
    if (self->certificate_expiry_ms >= 0) {
        const double days = ((double)self->certificate_expiry_ms - (double)received_ms) / MS_PER_DAY;
        const bool soon = days < CERTIFICATE_DAYS_MIN;

        findings_add(findings, soon ? SEVERITY_WARNING : SEVERITY_OK, "certificate",
                     soon ? "replace the certificate file; the server reloads it without a restart" : NULL,
                     "its certificate expires in %.1f days", days);
    }
    judge_clock(findings, (double)self->now_ms, (double)sent_ms, (double)received_ms);
    judge_limits(findings, self);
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

void judge_directory(struct findings *findings, const struct describe_log_dirs_response_results *directory)
{
    static const char advice[] = "grow the disk, reduce retention, or move partitions: millrace move plan";
    double free_share;

    if (directory->usable_bytes >= 0 && directory->usable_bytes < DISK_FULL_BYTES) {
        findings_add(findings, SEVERITY_ERROR, "disk", advice, "the disk of %.*s is full",
                     STRING_ARGS(directory->log_dir));
    } else if (directory->error_code != ERROR_NONE) {
        findings_add(findings, SEVERITY_ERROR, "disk", "see the node's log; repair or replace the disk, then restart",
                     "%.*s is offline: %s", STRING_ARGS(directory->log_dir), kafka_error_name(directory->error_code));
    } else if (directory->usable_bytes < 0 || directory->total_bytes <= 0) {
        findings_add(findings, SEVERITY_UNCHECKED, "disk", NULL, "the free space of %.*s is not reported",
                     STRING_ARGS(directory->log_dir));
    } else {
        free_share = (double)directory->usable_bytes / (double)directory->total_bytes;
        findings_add(findings, free_share < DISK_FREE_MIN ? SEVERITY_WARNING : SEVERITY_OK, "disk",
                     free_share < DISK_FREE_MIN ? advice : NULL, "the disk of %.*s is %.0f%% full",
                     STRING_ARGS(directory->log_dir), 100 - 100 * free_share);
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
