millrace_library(server
    SOURCES conversion.c convert.c describe.c features.c feed_reader.c fetch_session.c group_request.c leader_hint.c
        nearest.c next_leaders.c partition_feed.c produce_relay.c producer_ids.c record_time.c request_order.c round.c
        shard.c topic_wish.c tour.c traffic.c transaction_gate.c transaction_visit.c wakes.c handlers/access.c
        handlers/add_offsets_to_txn.c handlers/add_partitions_to_txn.c handlers/alter_replica_log_dirs.c
        handlers/api_versions.c handlers/consumer_group_describe.c handlers/consumer_group_heartbeat.c
        handlers/delete_groups.c handlers/delete_records.c handlers/describe_client_quotas.c
        handlers/describe_cluster.c handlers/describe_configs.c handlers/describe_groups.c handlers/describe_log_dirs.c
        handlers/describe_producers.c handlers/describe_topic_partitions.c handlers/describe_transactions.c
        handlers/end_txn.c handlers/fetch.c handlers/fetch_aborted.c handlers/fetch_answer.c handlers/fetch_news.c
        handlers/fetch_part.c handlers/find_coordinator.c handlers/forward.c handlers/heartbeat.c
        handlers/incremental_alter_configs.c handlers/init_producer_id.c handlers/join_group.c handlers/leave_group.c
        handlers/list_groups.c handlers/list_offsets.c handlers/list_transactions.c handlers/metadata.c
        handlers/no_rules.c handlers/no_tokens.c handlers/offset_commit.c handlers/offset_delete.c
        handlers/offset_fetch.c handlers/offset_for_leader_epoch.c handlers/produce.c handlers/replica_fetch.c
        handlers/routes.c handlers/streams_group_describe.c handlers/streams_group_heartbeat.c handlers/sync_group.c
        handlers/txn_offset_commit.c handlers/write_txn_markers.c
    LINK group_coordinator transaction_coordinator coordinator_runtime log_dirs peer security cluster coordinator
        replica rpc metadata topic_config config batch trace wire env base)
