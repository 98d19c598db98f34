/* The pure parts of doctor, bundle, top, bench and node restart-check. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/bench/latencies.h"
#include "cli/diagnose/findings.h"
#include "cli/diagnose/redact.h"
#include "cli/text/integrity_text.h"
#include "cli/text/text.h"
#include "common/metadata/restart_rule.h"

#define NOW_MS 1800000000000

static void assert_text(struct buffer *text, const char *expected)
{
    buffer_append(text, "", 1);
    assert_string_equal((const char *)text->data, expected);
    buffer_clear(text);
}

static void urls_lose_their_credentials_and_queries(void **state)
{
    static const char *const cases[][2] = {
        {"a=https://u:p@h/k x", "a=https://[hidden]@h/k x"},
        {"https://u:p/@?q@h/k", "https://[hidden]"},
        {"https://h/k?token=1 and http://i?j", "https://h/k?[hidden] and http://i?[hidden]"},
        {"A://h:1,B://h:2 1@h:3", "A://h:1,B://h:2 1@h:3"},
        {"://", "://"},
    };
    struct buffer text;

    (void)state;
    buffer_init(&text);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        redact_urls(string_of(cases[i][0]), &text);
        assert_text(&text, cases[i][1]);
    }
    buffer_deinit(&text);
    assert_true(redact_is_secret_setting(STRING("listener.name.a.ssl.key.PASSWORD")));
    assert_true(redact_is_secret_setting(STRING("ssl.keystore.key")));
    assert_false(redact_is_secret_setting(STRING("retention.ms")));
}

static void keys_are_escaped_without_loss(void **state)
{
    struct buffer text;

    (void)state;
    buffer_init(&text);
    text_append_escaped(&text, bytes_of_string(STRING("\033[2J\0\\x\xff\xc2\x9b\xc3\xa9")));
    assert_text(&text, "\\x1b[2J\\x00\\\\x\\xff\\xc2\\x9b\xc3\xa9");
    buffer_deinit(&text);
}

static enum severity severity_of(const struct describe_cluster_response_self *self, int64_t round_trip_ms,
                                 const char *check)
{
    enum severity severity = SEVERITY_COUNT;
    struct findings findings;

    findings_init(&findings);
    judge_self(&findings, self, NOW_MS, NOW_MS + round_trip_ms);
    for (const struct finding *finding = findings.first; finding != NULL; finding = finding->next) {
        severity = strcmp(finding->check, check) == 0 ? finding->severity : severity;
    }
    findings_deinit(&findings);
    return severity;
}

static void a_slow_response_is_no_clock_skew(void **state)
{
    struct describe_cluster_response_self self;

    (void)state;
    describe_cluster_response_self_init(&self);
    self.now_ms = NOW_MS + 5000;
    assert_int_equal(severity_of(&self, 6000, "clock"), SEVERITY_OK);
    assert_int_equal(severity_of(&self, 10, "clock"), SEVERITY_WARNING);
    self.now_ms = INT64_MIN;
    assert_int_equal(severity_of(&self, 10, "clock"), SEVERITY_ERROR);
    /* What the server has not reported is not called good. */
    assert_int_equal(severity_of(&self, 10, "connections"), SEVERITY_COUNT);
    assert_int_equal(severity_of(&self, 10, "certificate"), SEVERITY_COUNT);
    self.connections = 79;
    self.connections_limit = 100;
    assert_int_equal(severity_of(&self, 10, "connections"), SEVERITY_OK);
    self.connections = 80;
    assert_int_equal(severity_of(&self, 10, "connections"), SEVERITY_WARNING);
}

static void loopback_is_suspect_only_from_another_machine(void **state)
{
    struct findings findings;

    (void)state;
    findings_init(&findings);
    assert_true(judge_advertised_host(&findings, "localhost", "127.0.0.1"));
    assert_true(judge_advertised_host(&findings, "127.example.com", "kafka"));
    assert_null(findings.first);
    assert_true(judge_advertised_host(&findings, "127.0.0.1", "kafka"));
    assert_int_equal(findings.counts[SEVERITY_WARNING], 1);
    assert_false(judge_advertised_host(&findings, "0.0.0.0", "localhost"));
    assert_int_equal(findings.counts[SEVERITY_ERROR], 1);
    findings_deinit(&findings);
}

static void an_unknown_scrub_age_is_never_a_number(void **state)
{
    struct describe_cluster_response_integrity node = {.scrub_age_ms = 900000, .scrub_enabled = true};
    const struct describe_cluster_response response = {.integrity = &node, .integrity_count = 1};
    struct integrity_totals totals = {0};
    struct buffer text;

    (void)state;
    buffer_init(&text);
    integrity_totals_add(&totals, &(struct describe_cluster_response){0});
    integrity_append(&text, &totals, 3);
    assert_text(&text, "unknown");
    integrity_totals_add(&totals, &response);
    node.scrub_age_ms = 0;
    integrity_totals_add(&totals, &response);
    integrity_append(&text, &totals, 3);
    assert_text(&text, "last complete scrub 15 min ago, unknown on 1 of 3 nodes");
    node = (struct describe_cluster_response_integrity){.scrub_age_ms = -1, .damaged = 2};
    integrity_totals_add(&totals, &response);
    integrity_append(&text, &totals, 3);
    assert_text(&text, "2 damaged replicas, no complete scrub yet, the background scrub is off on 1 of 3 nodes");
    buffer_deinit(&text);
}

static void percentiles_are_exact(void **state)
{
    struct latencies latencies;

    (void)state;
    latencies_init(&latencies, 1000);
    assert_int_equal(latencies_percentile_us(&latencies, 500), -1);
    latencies_add(&latencies, UINT64_MAX, 1);
    latencies_add(&latencies, 9000, 9);
    latencies_add(&latencies, 1000, 5000);
    assert_int_equal(latencies_percentile_us(&latencies, 990), 1);
    assert_int_equal(latencies_percentile_us(&latencies, 999), 9);
    assert_int_equal(latencies_percentile_us(&latencies, 1000), UINT32_MAX);
    latencies_deinit(&latencies);
}

static void a_partition_blocks_a_restart_at_its_minimum(void **state)
{
    (void)state;
    assert_false(partition_blocks_restart(3, 3, 2));
    assert_true(partition_blocks_restart(2, 3, 2));
    assert_true(partition_blocks_restart(1, 3, 1));
    assert_true(partition_blocks_restart(1, 1, 2));
    /* A replica that is being added has caught up; the minimum is that of the one settled replica. */
    assert_false(partition_blocks_restart(2, 1, 2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(urls_lose_their_credentials_and_queries),
        cmocka_unit_test(keys_are_escaped_without_loss),
        cmocka_unit_test(a_slow_response_is_no_clock_skew),
        cmocka_unit_test(loopback_is_suspect_only_from_another_machine),
        cmocka_unit_test(an_unknown_scrub_age_is_never_a_number),
        cmocka_unit_test(percentiles_are_exact),
        cmocka_unit_test(a_partition_blocks_a_restart_at_its_minimum),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
