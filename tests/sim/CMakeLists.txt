file(GLOB world CONFIGURE_DEPENDS world/*.c)
list(FILTER world EXCLUDE REGEX library_objects)
millrace_library(sim SOURCES ${world} LINK env trace base)
millrace_library(test_image_hash SOURCES ../support/image_hash.c LINK metadata base)

# Everything that knows Millrace's programs.
file(GLOB_RECURSE cluster CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.c)
list(FILTER cluster EXCLUDE REGEX "^(world/|tests/|main.c)")
millrace_library(sim_cluster SOURCES ${cluster} world/library_objects.c
    LINK sim test_image_hash controller node kafka_client mirror config rpc batch wire env base)
target_link_libraries(sim_cluster PUBLIC tier store)
# --undefined takes the wrappers from this archive, which the linker reads before those of their callers.
foreach(name ZSTD_createDCtx ZSTD_freeDCtx ZSTD_createCCtx ZSTD_freeCCtx LZ4F_createDecompressionContext
        LZ4F_freeDecompressionContext pattern_create pattern_destroy)
    target_link_options(sim_cluster INTERFACE LINKER:--wrap=${name},--undefined=__wrap_${name})
endforeach()
millrace_program(millrace-sim SOURCES main.c LINK sim_cluster sim)

foreach(name disk loop net)
    millrace_test(test_sim_${name} SOURCES tests/test_sim_${name}.c LINK sim LABEL sim)
endforeach()
foreach(name cluster coordinator isr leaderless lost_metadata lost_tail restore_space settings share_state trouble)
    millrace_test(test_sim_${name} SOURCES tests/test_sim_${name}.c LINK test_fixtures sim_cluster sim LABEL sim)
endforeach()

millrace_test(test_sim_operator_files SOURCES tests/test_sim_operator_files.c
    LINK test_fixtures sim_cluster sim LABEL sim)
millrace_test(test_sim_many_loops SOURCES tests/test_sim_many_loops.c LINK test_fixtures sim_cluster sim LABEL sim)
millrace_test(test_sim_client SOURCES tests/test_sim_client.c LINK test_fixtures sim_cluster kafka_client sim LABEL sim)
millrace_test(test_sim_deletions SOURCES tests/test_sim_deletions.c
    LINK test_fixtures sim_cluster kafka_client sim LABEL sim)
millrace_test(test_sim_problems SOURCES tests/test_sim_problems.c
    LINK test_fixtures sim_cluster kafka_client sim LABEL sim)
millrace_test(test_sim_migration SOURCES tests/test_sim_migration.c
    LINK test_fixtures sim_cluster kafka_client sim LABEL sim)
foreach(name address_delay growth machines)
    millrace_test(test_sim_${name} SOURCES tests/placement/test_sim_${name}.c
        LINK test_fixtures sim_cluster kafka_client sim LABEL sim)
endforeach()
millrace_test(test_sim_excuses SOURCES tests/checkers/test_sim_excuses.c LINK sim_cluster sim LABEL sim)
millrace_test(test_sim_scale SOURCES tests/test_sim_scale.c LINK test_fixtures sim_cluster kafka_client sim LABEL sim)
millrace_test(test_sim_schemas SOURCES tests/test_sim_schemas.c LINK test_fixtures sim_cluster kafka_client sim LABEL sim)
millrace_test(test_sim_store_trouble SOURCES tests/store/test_sim_store_trouble.c
    LINK test_fixtures sim_cluster kafka_client sim LABEL sim)
millrace_test(test_sim_tiering SOURCES tests/test_sim_tiering.c LINK test_fixtures sim_cluster kafka_client sim LABEL sim)
if(MILLRACE_TESTS)
    millrace_searches(test_sim_tiering)
endif()
millrace_test(test_sim_store_owner SOURCES tests/store/test_sim_store_owner.c
    LINK test_fixtures sim_cluster kafka_client sim LABEL sim)
millrace_test(test_sim_store_undo SOURCES tests/store/test_sim_store_undo.c
    LINK test_fixtures sim_cluster kafka_client sim LABEL sim)
millrace_test(test_sim_store_removals SOURCES tests/store/test_sim_store_removals.c
    LINK test_fixtures sim_cluster kafka_client sim LABEL sim)
millrace_test(test_sim_store_workers SOURCES tests/store/test_sim_store_workers.c
    LINK test_fixtures sim_cluster kafka_client sim LABEL sim)
millrace_test(test_sim_store_restore SOURCES tests/store/test_sim_store_restore.c
    LINK test_fixtures sim_cluster kafka_client sim LABEL sim)

# The same run twice, on all workloads: seeds 1 to 5 and no more, so that a commit stays quick. Nights run --seeds 1..100000.
foreach(workload chatter cluster replicas steady tenants queues mirror registry tier orders majority retention)
    add_test(NAME sim_${workload} COMMAND millrace-sim --workload ${workload} --seeds 1..5 --twice)
    set_tests_properties(sim_${workload} PROPERTIES LABELS sim TIMEOUT 900)
endforeach()

# More seeds, in pieces that ctest spreads over the cores. A seed takes six times as long with sanitizers.
function(sim_seeds label workload)
    foreach(seeds ${ARGN})
        add_test(NAME seeds_${workload}_${seeds} COMMAND millrace-sim --workload ${workload} --seeds ${seeds})
        set_tests_properties(seeds_${workload}_${seeds} PROPERTIES LABELS ${label} TIMEOUT 900 COST 40)
    endforeach()
endfunction()
if(MILLRACE_SANITIZE)
    sim_seeds(seeds cluster 6..15 16..25)
    sim_seeds(seeds tier 6..10)
else()
    add_dependencies(searches millrace-sim)
    sim_seeds(search cluster 1..50 51..100 101..150 151..200 201..250 251..300)
    sim_seeds(search cluster 1084..1084) # a recovery that has begun on a slow disk lasts into the calm spell
    sim_seeds(search cluster 1890..1890) # a removed replica's damaged epoch file names a later epoch
    sim_seeds(search cluster 815094671..815094671) # one sync of a slow disk takes more than 10 s
    sim_seeds(search cluster 815095599..815095599) # a leader skips first records that were never committed
    sim_seeds(search cluster 815095177..815095177) # a leader that has lost its tail has no earlier record either
    sim_seeds(search tier 815114147..815114147) # a restore forgets that a topic with backups was tiered
    sim_seeds(search queues 815120420..815120420) # a node with a slow clock dates records before its first range
    sim_seeds(search queues 815120902..815120902) # a compacted log loses its first segment and its start mark
    sim_seeds(search queues 815121260..815121260) # a log is reopened after a failed write of new epochs
    sim_seeds(search queues 1..40)
    sim_seeds(search queues 947000041..947000041) # distant nodes, and one consumer with order per key
    sim_seeds(search fleet 1..30)
    sim_seeds(search fleet 815095945..815095945) # an eligible follower takes over from a leader with an older directory
    sim_seeds(search replicas 1..40)
    sim_seeds(search disks 1..30)
    sim_seeds(search disks 815030006..815030006) # a metadata fetch times out during a stall of its node
    sim_seeds(search steady 1..60 23..23) # that one has failed once
    sim_seeds(search mirror 1..40)
    sim_seeds(search mirror 314..314) # a follower diverges where the leader's damage hides the start of an epoch
    sim_seeds(search mirror 467..467) # a replica that has copied a compacted log leads at a reversal
    sim_seeds(search mirror 680..680) # damage hides the start of an epoch in which its leader has committed alone
    sim_seeds(search mirror 1456..1456) # a damaged leader refuses its eligible follower at a guessed start of an epoch
    sim_seeds(search mirror 815097015..815097015) # a recovery replays an abort whose records compaction has removed
    sim_seeds(search registry 1..60)
    sim_seeds(search tier 1..40 41..80)
    sim_seeds(search tier 687..687) # retention deletes the damage that hid a transaction's marker from a follower
    sim_seeds(search tier 946..946) # retention deletes the damage that hid a producer's last batch
    sim_seeds(search tier 1000..1000) # an expired segment is damaged before its file is deleted
    sim_seeds(search tier 1520..1520) # the clocks are put forward while a scheduled record waits
    sim_seeds(search tier 812000698..812000698) # one response makes a damaged follower due, and pauses it
    sim_seeds(search tier 815080804..815080804) # a node needs longer for a metadata snapshot than the log keeps its tail
    sim_seeds(search tier 815092940..815092940) # the metadata is restored from before the reversal of a tiered mirror
endif()

# Scenarios as they are written down, and three that must be found wrong, with their place.
file(GLOB scenarios CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/scenario/*.txt)
add_test(NAME scenarios COMMAND millrace-sim --scenario ${scenarios})
set_tests_properties(scenarios PROPERTIES LABELS sim TIMEOUT 900)
foreach(wrong "expectation:2: start" "command:6: no such command: `juggle`" "promise:6: there is no topic nowhere")
    string(REGEX REPLACE ":.*" "" name ${wrong})
    string(REGEX REPLACE "^[a-z]*:" "" text ${wrong})
    add_test(NAME scenario_wrong_${name} COMMAND millrace-sim --scenario ${CMAKE_SOURCE_DIR}/tests/scenario/wrong/${name}.txt)
    set_tests_properties(scenario_wrong_${name} PROPERTIES LABELS sim TIMEOUT 60 PASS_REGULAR_EXPRESSION "${name}.txt:${text}")
endforeach()

# Wrong arguments are reported instead of ignored.
function(sim_rejects name message)
    add_test(NAME sim_rejects_${name} COMMAND millrace-sim ${ARGN})
    set_tests_properties(sim_rejects_${name} PROPERTIES LABELS sim TIMEOUT 60 PASS_REGULAR_EXPRESSION "${message}")
endfunction()
sim_rejects(range "invalid arguments at: --seeds 5..1" --seeds 5..1)
sim_rejects(threshold "matches no threshold" --workload chatter --seed 1 --small no.such.name)
sim_rejects(scenario_option "not --twice" --scenario ${CMAKE_SOURCE_DIR}/tests/scenario/first-message.txt --twice)
sim_rejects(scenario_directory "cannot be read" --scenario ${CMAKE_SOURCE_DIR}/tests/scenario)
file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/no-commands.txt "# A comment and an empty line, with CRLF.\r\n\r\n")
sim_rejects(scenario_without_commands "starts no cluster" --scenario ${CMAKE_CURRENT_BINARY_DIR}/no-commands.txt)

# Planted bugs are looked for by hand, but that they fit the sources is seen to all the time.
add_test(NAME planted_bugs_apply COMMAND ${CMAKE_SOURCE_DIR}/tests/sim/planted/run.sh --check)
set_tests_properties(planted_bugs_apply PROPERTIES LABELS sim TIMEOUT 60)
add_test(NAME planted_rejects_name COMMAND ${CMAKE_SOURCE_DIR}/tests/sim/planted/run.sh no-such-bug)
set_tests_properties(planted_rejects_name PROPERTIES LABELS sim TIMEOUT 60 PASS_REGULAR_EXPRESSION "no patch begins with")
