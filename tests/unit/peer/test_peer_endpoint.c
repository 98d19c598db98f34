/* The listener by which one node reaches another. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage-node/peer/peer_endpoint.h"

static void plaintext_is_the_default_wherever_it_is_listed(void **state)
{
    struct endpoint_image endpoints[] = {{.name = STRING("OUTSIDE")}, {.name = STRING("PLAINTEXT")}};
    const struct broker_image both = {.endpoints = endpoints, .endpoint_count = 2};
    const struct broker_image first_only = {.endpoints = endpoints, .endpoint_count = 1};

    (void)state;
    assert_ptr_equal(peer_endpoint_of(&both, &both, STRING_NULL), &endpoints[1]);
    assert_ptr_equal(peer_endpoint_of(&both, &both, STRING("OUTSIDE")), &endpoints[0]);
    assert_ptr_equal(peer_endpoint_of(&both, &first_only, STRING_NULL), &endpoints[0]);
    assert_ptr_equal(peer_endpoint_of(&first_only, &both, STRING_NULL), &endpoints[0]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(plaintext_is_the_default_wherever_it_is_listed)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
