# The requests that read partitions or look up their offsets.
millrace_library(server_fetch
    SOURCES fetch.c fetch_part.c fetch_response.c fetch_session.c fetch_subscriber.c fetch_subscription.c
        list_offsets.c metadata_prompt.c offset_for_leader_epoch.c partition_fetch.c record_time.c replica_fetch.c
        response_builder.c subscribed_fetch.c wakeups.c
    LINK server_shard replica partition_log rpc metadata wire batch env base)
