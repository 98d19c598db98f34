# Messages are generated from schema/*.kmsg: x.kmsg gives "wire/x.h" and x.c in the build tree.
set(SCHEMAS
    add_offsets_to_txn add_partitions_to_txn allocate_producer_ids alter_client_quotas alter_configs alter_partition
    alter_partition_reassignments alter_replica_log_dirs alter_user_scram_credentials api_versions
    assign_replicas_to_dirs broker_heartbeat broker_registration consumer_group_describe consumer_group_heartbeat
    consumer_group_records controller_registration create_acls create_delegation_token create_partitions create_topics
    delete_acls delete_groups delete_records delete_topics describe_acls describe_client_quotas describe_cluster
    describe_configs describe_delegation_token describe_groups describe_log_dirs describe_producers describe_quorum
    describe_topic_partitions describe_transactions describe_user_scram_credentials elect_leaders end_txn envelope
    expire_delegation_token fetch fetch_snapshot find_coordinator group_records heartbeat incremental_alter_configs
    init_producer_id join_group leave_group list_config_resources list_groups list_offsets list_partition_reassignments
    list_transactions metadata metadata_records offset_commit offset_delete offset_fetch offset_for_leader_epoch produce
    renew_delegation_token sasl_authenticate sasl_handshake snapshot_records streams_group_describe
    streams_group_heartbeat streams_group_records sync_group transaction_records txn_offset_commit unregister_broker
    add_raft_voter remove_raft_voter unregister_controller
    update_features write_txn_markers)
list(APPEND SCHEMAS # share groups
    alter_share_group_offsets delete_share_group_offsets delete_share_group_state describe_share_group_offsets
    initialize_share_group_state read_share_group_state read_share_group_state_summary share_acknowledge share_fetch
    share_group_describe share_group_heartbeat share_group_records share_parts share_state_records
    write_share_group_state)
list(APPEND SCHEMAS mirror)
list(APPEND SCHEMAS baselines events server_setup tier)

set(GENERATED ${CMAKE_CURRENT_BINARY_DIR}/generated)
list(TRANSFORM SCHEMAS REPLACE "(.+)" "${CMAKE_CURRENT_SOURCE_DIR}/schema/\\1.kmsg" OUTPUT_VARIABLE SCHEMA_FILES)
list(TRANSFORM SCHEMAS REPLACE "(.+)" "${GENERATED}/wire/\\1.c" OUTPUT_VARIABLE GENERATED_SOURCES)
list(TRANSFORM SCHEMAS REPLACE "(.+)" "${GENERATED}/wire/\\1.h" OUTPUT_VARIABLE GENERATED_HEADERS)
list(APPEND GENERATED_SOURCES ${GENERATED}/wire/api_table.c)
list(APPEND GENERATED_HEADERS ${GENERATED}/wire/api_table.h ${GENERATED}/wire/api_keys.h)
add_custom_command(
    OUTPUT ${GENERATED_SOURCES} ${GENERATED_HEADERS}
    COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/schema/kmsgc.py --out ${GENERATED}/wire ${SCHEMA_FILES}
    DEPENDS schema/kmsgc.py schema/kmsg.py ${SCHEMA_FILES}
    COMMENT "Generating messages" VERBATIM)

millrace_library(wire
    SOURCES api.c codec.c error.c reader.c writer.c ${GENERATED_SOURCES} ${GENERATED_HEADERS}
        subscription_reader.c
    LINK base)
target_include_directories(wire PUBLIC ${GENERATED})
set_target_properties(wire PROPERTIES SCHEMA_FILES "${SCHEMA_FILES}") # for the tests
