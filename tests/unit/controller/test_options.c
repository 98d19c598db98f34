/* A controller's options, as read from its settings. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/config/controller_config.h"
#include "controller/controller.h"
#include "tests/support/memory_disk.h"

#include <string.h>

/* These settings remain when the list of voters is removed from a file that never needed advertised.listeners. */
static void only_a_new_controller_needs_an_address_in_its_settings(void **state)
{
    static const char *const settings[] = {"node.id=1", "metadata.log.dir=/data", "listeners=CONTROLLER://:9093",
                                           "controller.quorum.bootstrap.servers=other:9093"};
    const struct config_inputs inputs = {.settings = settings, .setting_count = ARRAY_COUNT(settings)};
    struct controller_options options;
    struct config_problem problem;
    struct memory_disk disk;
    struct config *config;
    struct arena arena;

    (void)state;
    memory_disk_init(&disk, 1);
    arena_init(&arena, SIZE_MAX / 2);
    assert_int_equal(config_read(controller_config_schema(), &inputs, &config, &problem), STATUS_OK);
    assert_int_equal(controller_options_read(config, &arena, &options, &problem), STATUS_OK);
    assert_int_equal(controller_options_check_address(&options, &disk.disk, &problem), STATUS_INVALID);
    assert_non_null(strstr(problem.text, "advertised.listeners"));

    assert_int_equal(disk_make_directories(&disk.disk, "/data"), STATUS_OK);
    assert_int_equal(disk_write_file(&disk.disk, "/data/meta.properties", FILE_WRITE | FILE_CREATE, bytes_of("\n", 1)),
                     STATUS_OK);
    assert_int_equal(controller_options_check_address(&options, &disk.disk, &problem), STATUS_OK);
    config_destroy(config);
    arena_deinit(&arena);
    memory_disk_deinit(&disk);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {cmocka_unit_test(only_a_new_controller_needs_an_address_in_its_settings)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
