# Coordinators on the partitions of internal topics. Rules are pure files; coordinator.c knows partition and loop.
millrace_library(coordinator
    SOURCES assign_member.c assignor_mixed.c assignor_range.c assignor_uniform.c classic_answers.c classic_group.c
        classic_join.c classic_members.c classic_rebalance.c classic_words.c consumer_classic.c consumer_describe.c
        consumer_group.c consumer_members.c consumer_reconcile.c consumer_records.c consumer_replay.c consumer_target.c
        coordinator.c coordinator_load.c gone_topics.c group_commits.c group_consumers.c group_coordinator.c
        group_describe.c group_erase.c group_id.c group_migration.c group_offsets.c group_patterns.c group_records.c
        group_store.c group_streams.c group_survey.c group_table.c group_transactions.c group_write.c holdings.c
        java_order.c own_string.c pending_offsets.c record_writer.c streams_assign.c streams_describe.c
        streams_endpoints.c streams_group.c streams_members.c streams_plan.c streams_reconcile.c streams_records.c
        streams_replay.c streams_topology.c subscription.c transaction_coordinator.c transaction_describe.c
        transaction_expiry.c transaction_table.c transactions.c
    LINK replica partition_log metadata config batch trace wire env base)
target_link_libraries(coordinator PUBLIC topic_pattern)

# Regular expressions, by a library that speaks C++ only. It and the C++ runtime are linked statically where the library
# stands alone: from version 11 on it needs Abseil.
add_library(topic_pattern STATIC topic_pattern.cc)
target_include_directories(topic_pattern PRIVATE ${RE2_INCLUDE_DIRS})
if(RE2_VERSION VERSION_LESS 11)
    find_library(RE2_ARCHIVE libre2.a REQUIRED)
    target_link_libraries(topic_pattern PUBLIC ${RE2_ARCHIVE} Threads::Threads)
    target_link_options(topic_pattern PUBLIC -static-libstdc++)
else()
    target_link_libraries(topic_pattern PUBLIC ${RE2_LINK_LIBRARIES})
endif()
