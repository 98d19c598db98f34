/* The rules of doctor --production. Each test breaks a cluster that passes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/diagnose/production_rules.h"
#include "common/acl/acl.h"

#define NOW_MS 1800000000000
#define DAY_MS INT64_C(86400000)
#define INTERVAL_MS 600000
#define MANY_TOPICS 10000

enum { N1, N2, N3, C1, C2, C3, SERVERS, SPARE = SERVERS };
enum { ORDERS, OFFSETS, TOPICS };

/* Three machines with a node and a controller each. Node 1 leads both topics, and controller 1 is active. */
static struct production_facts facts;
static struct production_server servers[SERVERS + 1];
static struct server_setup setups[SERVERS];
static struct setup_listener listeners[SERVERS];
static struct production_topic topics[MANY_TOPICS];
static struct metadata_response_topics metadata[TOPICS];
static struct metadata_response_topics_partitions partitions[TOPICS];
static const char *exception;
static struct describe_acls_response public_acls;

static int reset(void **state)
{
    static const char *const names[] = {"node 1", "node 2", "node 3", "controller 1", "controller 2", "controller 3"};
    static const char *const places[] = {"a", "b", "c"};
    static int32_t replicas[] = {1, 2, 3};

    (void)state;
    for (int i = 0; i < SERVERS; i++) {
        const struct setup_backup backup = {.stored = i == N1 || i == C1, .interval_ms = INTERVAL_MS};

        listeners[i] = (struct setup_listener){
            .name = STRING("MAIN"), .encrypted = true, .certificate_expiry_ms = NOW_MS + 31 * DAY_MS};
        setups[i] = (struct server_setup){
            .listeners = &listeners[i], .listeners_count = 1, .http = listeners[i], .authorizer = true,
            .replication_factor = 3, .min_insync_replicas = 2, .fsync = true, .internal_factor = i < C1 ? 3 : -1,
            .internal_min_isr = i < C1 ? 2 : -1, .node_count = 3, .topic_count = TOPICS, .has_store = true,
            .store_url = STRING("s3://bucket"), .store_endpoint = STRING("https://s3"),
            .active = i == C1, .state_backup = backup, .topic_backup = backup};
        setups[i].http.name = STRING("HTTP");
        servers[i] = (struct production_server){
            .name = names[i], .controller = i >= C1, .id = i % 3 + 1, .host = string_of(places[i % 3]),
            .rack = string_of(i < C1 ? places[i] : ""), .setup = &setups[i], .responds = true, .serves_http = true};
    }
    for (int i = 0; i < TOPICS; i++) {
        partitions[i] = (struct metadata_response_topics_partitions){
            .leader_id = 1, .replica_nodes = replicas, .replica_nodes_count = 3, .isr_nodes_count = 3};
        metadata[i] = (struct metadata_response_topics){
            .name = string_of(i == ORDERS ? "orders" : "__consumer_offsets"), .is_internal = i == OFFSETS,
            .partitions = &partitions[i], .partitions_count = 1};
        topics[i] = (struct production_topic){
            .metadata = &metadata[i], .described = true, .min_isr = 2, .fsync = true, .copied = i == ORDERS};
    }
    facts = (struct production_facts){servers, SERVERS, topics, TOPICS, NOW_MS, &exception, 0, &public_acls};
    public_acls = (struct describe_acls_response){0};
    exception = NULL;
    return 0;
}

/* Compares the findings, as "CHECK(SUBJECT)", and resets the cluster. A prefix marks those that are accepted (+),
 * unchecked (?) or warnings (!). Checks that have found nothing are left out. Returns how many of those are ok. */
static size_t expect(const char *expected)
{
    static const char *const marks[SEVERITY_COUNT] = {"", "+", "?", "!", ""};
    struct findings findings;
    struct buffer text = {0};

    facts.exception_count = exception != NULL;
    findings_init(&findings);
    production_judge(&findings, &facts);
    for (const struct finding *found = findings.first; found != NULL; found = found->next) {
        if (found->severity >= SEVERITY_WARNING || !string_is(found->subject, "cluster")) {
            assert_true(found->advice != NULL || found->severity == SEVERITY_ACCEPTED);
            buffer_append_format(&text, "%s%s%s(%.*s)", text.size > 0 ? " " : "", marks[found->severity], found->check,
                                 STRING_ARGS(found->subject));
        }
    }
    const size_t passed = findings.counts[SEVERITY_OK];

    buffer_append(&text, "", 1);
    assert_string_equal((const char *)text.data, expected);
    assert_int_equal(production_unchecked(&findings) > 0, strchr(expected, '?') != NULL);
    buffer_deinit(&text);
    findings_deinit(&findings);
    reset(NULL);
    return passed;
}

static void a_majority_of_controllers_must_survive(void **state)
{
    (void)state;
    assert_int_equal(expect(""), 17);
    facts.server_count--;
    assert_int_equal(expect("controllers(controllers)"), 16);
    servers[C2].host = servers[C3].host = STRING("elsewhere");
    expect("controllers(controller 2, controller 3)");
    servers[C3].host = STRING("elsewhere");
    expect("");
}

static void every_server_needs_safe_defaults(void **state)
{
    (void)state;
    setups[C3].replication_factor = setups[N2].internal_factor = 2;
    expect("replicas(controller 3) replicas(node 2)");
    setups[N1].min_insync_replicas = setups[N2].internal_min_isr = 1;
    setups[C2].min_insync_replicas = setups[N3].internal_min_isr = 3;
    expect("min_isr(node 1, controller 2) min_isr(node 2, node 3)");
    setups[N1].min_insync_replicas = 3;
    setups[N1].replication_factor = 5;
    expect("replicas(node 1)"); /* for want of nodes; min_isr passes */
    setups[N3].fsync = false;
    setups[C2].unclean_election = true;
    expect("durability(node 3) unclean_election(controller 2)");
}

static void ext4_needs_a_journal(void **state)
{
    struct string paths[] = {STRING("/data"), STRING("/scratch")};

    (void)state;
    setups[N2].unjournaled_dirs = setups[C3].unjournaled_dirs = paths;
    setups[N2].unjournaled_dirs_count = 2;
    setups[C3].unjournaled_dirs_count = 1;
    exception = "journal:/scr*";
    expect("journal(node 2 directory /data, controller 3 directory /data) +journal(node 2 directory /scratch)");
}

static void every_topic_needs_safe_replication(void **state)
{
    (void)state;
    partitions[OFFSETS].replica_nodes_count = 1;
    expect("replicas(topic __consumer_offsets)");
    partitions[ORDERS].replica_nodes_count = 2;
    expect("replicas(topic orders) min_isr(topic orders)");
    partitions[ORDERS].isr_nodes_count = 2;
    partitions[OFFSETS].leader_id = -1;
    expect("in_sync(topic orders, topic __consumer_offsets)");
    topics[ORDERS].min_isr = 1;
    topics[OFFSETS].min_isr = 3;
    expect("min_isr(topic orders) min_isr(topic __consumer_offsets)");
    topics[ORDERS].fsync = false;
    topics[ORDERS].unclean_election = true;
    expect("durability(topic orders) unclean_election(topic orders)");
}

static void the_real_placement_must_survive_a_rack(void **state)
{
    (void)state;
    servers[N1].rack = servers[N2].rack = servers[N3].rack = STRING("");
    expect("racks(node 1, node 2, node 3)");
    servers[N2].rack = servers[N1].rack;
    expect("controllers(controller 1, controller 2) racks(nodes) racks(topic orders, topic __consumer_offsets)");
    servers[N2].host = servers[N1].host;
    expect("hosts(node 2)");
    /* An id that is repeated stands for another node of the same rack. */
    for (int64_t min_isr = 3; min_isr <= 4; min_isr++) {
        partitions[ORDERS].replica_nodes = (int32_t[]){1, 2, 3, 2, 3};
        partitions[ORDERS].replica_nodes_count = partitions[ORDERS].isr_nodes_count = 5;
        topics[ORDERS].min_isr = min_isr;
        expect(min_isr == 3 ? "" : "racks(topic orders)");
    }
}

static void a_drained_rack_does_not_count(void **state)
{
    (void)state;
    setups[N2].cordoned = true;
    expect("racks(node 2)");
    /* A fourth node replaces the drained one only in its rack, or in a new one. */
    for (const char *rack = "abd"; *rack != '\0'; rack++) {
        servers[SPARE] = servers[N3];
        servers[SPARE].id = 4;
        servers[SPARE].host = STRING("d");
        servers[SPARE].rack = (struct string){rack, 1};
        facts.server_count++;
        setups[N2].cordoned = true;
        expect(*rack == 'a' ? "racks(node 2)" : "");
    }
}

static void the_store_needs_https_and_one_address(void **state)
{
    (void)state;
    setups[N2].store_endpoint = STRING("http://s3");
    expect("tls(node 2)");
    setups[N2].store_endpoint = STRING("http://localhost");
    exception = "tls:store";
    expect("+tls(node 2)");
    setups[C2].store_url = setups[N1].store_url = STRING("s3://old");
    setups[C3].store_endpoint = STRING("https://replica");
    expect("backup(controller 2, controller 3)");
    setups[C2].store_endpoint = STRING("");
    setups[C1].state_backup.stored = 0;
    exception = "backup:store";
    expect("+backup(controller 2) backup(controller 1)");
}

static void every_listener_must_be_protected(void **state)
{
    (void)state;
    listeners[C2].anonymous = setups[N1].http.anonymous = listeners[N3].presumes_members = true;
    expect("authentication(node 1 listener HTTP, controller 2 listener MAIN) authentication(node 3 listener MAIN)");
    setups[C1].authorizer = false;
    setups[N2].allow_if_no_acl = true;
    expect("acls(controller 1) acls(node 2)");
    listeners[N2].encrypted = false;
    listeners[N2].certificate_expiry_ms = -1;
    expect("tls(node 2 listener MAIN)");
    setups[C3].http.certificate_expiry_ms = NOW_MS + 29 * DAY_MS;
    expect("certificate(controller 3 listener HTTP)");
}

static void allow_everybody(int8_t operation, int8_t type, const char *name)
{
    static struct describe_acls_response_resources_acls acl;
    static struct describe_acls_response_resources resource = {
        .pattern_type = ACL_LITERAL, .acls = &acl, .acls_count = 1};

    acl.operation = operation;
    resource.resource_type = type;
    resource.resource_name = string_of(name);
    public_acls = (struct describe_acls_response){.resources = &resource, .resources_count = 1};
}

static void no_acl_may_open_everything_to_everybody(void **state)
{
    (void)state;
    allow_everybody(ACL_ALTER, ACL_CLUSTER, "kafka-cluster");
    exception = "acls:Read";
    expect("acls(Alter on cluster) !production(cluster)");
    allow_everybody(ACL_READ, ACL_TOPIC, "*");
    exception = "acls:Read";
    expect("+acls(Read on topic:*)");
    allow_everybody(ACL_DESCRIBE, ACL_TOPIC, "*");
    expect("");
    allow_everybody(ACL_ALL, ACL_TOPIC, "news");
    expect("");
    facts.public_acls = NULL;
    assert_int_equal(expect("?production(ACLs)"), 16);
}

static void backups_must_exist_and_be_recent(void **state)
{
    (void)state;
    setups[C2].has_store = false;
    expect("backup(controller 2)");
    setups[C1].state_backup.stored = setups[N1].state_backup.stored = 0;
    expect("backup(controller 1) backup(node 1)");
    setups[C1].state_backup.age_ms = setups[N1].topic_backup.age_ms = 3 * INTERVAL_MS;
    setups[N1].state_backup.age_ms = 2 * INTERVAL_MS;
    expect("backup(controller 1) topic_backup(node 1)");
    partitions[ORDERS].leader_id = 2;
    expect("topic_backup(node 2)");
    topics[ORDERS].brief_backups = true;
    expect("topic_backup(topic orders)");
    topics[ORDERS].copied = false;
    expect("topic_backup(topic orders)");
    topics[ORDERS].copied = false;
    topics[ORDERS].uploaded = true;
    expect("");
}

static void metrics_must_be_reachable_and_read(void **state)
{
    (void)state;
    servers[N1].serves_http = false;
    setups[C1].http = (struct setup_listener){.loopback = true, .anonymous = true};
    expect("metrics(node 1) metrics(controller 1)");
    setups[N1].scrape_age_ms = -1;
    setups[N2].scrape_age_ms = 290000;
    setups[N3].scrape_age_ms = 310000;
    expect("scrapes(node 1, node 3)");
}

static void what_is_unknown_never_passes(void **state)
{
    (void)state;
    servers[N2].setup = servers[C1].setup = NULL;
    servers[N2].responds = false;
    assert_int_equal(expect("?production(node 2) ?production(controller 1) ?production(controllers)"), 1);
    facts.server_count = 2;
    expect("?production(nodes, controllers) replicas(nodes) racks(nodes)");
    facts.topic_count--;
    assert_int_equal(expect("?production(topics)"), 9);
    topics[ORDERS].described = false;
    exception = "min_isr";
    expect("?production(topic orders)");
    facts.server_count = facts.topic_count = 0;
    assert_int_equal(expect("?production(nodes, controllers) ?production(topics)"), 0);
}

static void exceptions_cover_only_what_they_name(void **state)
{
    (void)state;
    topics[ORDERS].fsync = topics[OFFSETS].fsync = setups[N1].fsync = topics[ORDERS].copied = false;
    exception = "durability:ord*";
    expect("durability(node 1) durability(topic __consumer_offsets) +durability(topic orders) "
           "topic_backup(topic orders)");
    listeners[N1].encrypted = setups[N1].http.encrypted = false;
    exception = "tls:HTTP";
    expect("tls(node 1 listener MAIN) +tls(node 1 listener HTTP)");
    setups[N1].has_store = false;
    exception = "backup";
    assert_int_equal(expect("+backup(node 1)"), 16);
    exception = "backup";
    expect("!production(cluster)");
    assert_true(production_exception_valid("tls") && production_exception_valid("tls:*"));
    assert_false(production_exception_valid("") || production_exception_valid("tl") ||
                 production_exception_valid("tls:") || production_exception_valid("production"));
}

static void many_topics_share_one_finding(void **state)
{
    (void)state;
    topics[ORDERS].copied = false;
    while (facts.topic_count < MANY_TOPICS) {
        topics[facts.topic_count++] = topics[ORDERS];
    }
    expect("topic_backup(topic orders, topic orders, topic orders, topic orders, topic orders, topic orders, "
           "topic orders, topic orders and 9991 more)");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_majority_of_controllers_must_survive, reset),
        cmocka_unit_test_setup(every_server_needs_safe_defaults, reset),
        cmocka_unit_test_setup(ext4_needs_a_journal, reset),
        cmocka_unit_test_setup(every_topic_needs_safe_replication, reset),
        cmocka_unit_test_setup(the_real_placement_must_survive_a_rack, reset),
        cmocka_unit_test_setup(a_drained_rack_does_not_count, reset),
        cmocka_unit_test_setup(the_store_needs_https_and_one_address, reset),
        cmocka_unit_test_setup(every_listener_must_be_protected, reset),
        cmocka_unit_test_setup(no_acl_may_open_everything_to_everybody, reset),
        cmocka_unit_test_setup(backups_must_exist_and_be_recent, reset),
        cmocka_unit_test_setup(metrics_must_be_reachable_and_read, reset),
        cmocka_unit_test_setup(what_is_unknown_never_passes, reset),
        cmocka_unit_test_setup(exceptions_cover_only_what_they_name, reset),
        cmocka_unit_test_setup(many_topics_share_one_finding, reset),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
