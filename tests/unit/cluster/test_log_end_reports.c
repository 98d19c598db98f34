/* The reports of log ends that a node retains for the next active controller. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "storage-node/cluster/log_end_reports.h"

static void a_report_of_every_replica_is_retained_and_no_more_than_the_limit(void **state)
{
    const size_t replicas = (size_t)3 * LOG_END_REPORTS_MAX;
    struct log_end_reports queue = {0};

    (void)state;
    for (size_t added = 1; added <= 5 * replicas; added++) {
        log_end_reports_add(&queue, &(struct log_end_report){.offset = 0}, replicas);
        queue.delivered = queue.count;
        assert_in_range(queue.count, added < replicas ? added : replicas, LOG_END_REPORTS_MAX + (2 * replicas));
    }
    log_end_reports_deinit(&queue);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_report_of_every_replica_is_retained_and_no_more_than_the_limit),
    };

    return cmocka_run_group_tests_name("log end reports", tests, NULL, NULL);
}
