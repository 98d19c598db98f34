# Separate, because the controller's decisions edit the list too.
millrace_library(resolved_letters SOURCES resolved_letters.c LINK wire base)

# The Kafka client of the servers and the tools, and the rules for consumer lag and offset resets.
millrace_library(kafka_client
    SOURCES call.c client.c lag.c metadata_cache.c offsets.c reset.c subscriptions.c
        dead_letter_reader.c group_members.c lag_transactions.c lag_trend.c redrive.c
        address.c mirror_calls.c properties.c security.c
        fetch.c group_offsets.c produce_calls.c producer.c schemas_log.c
        offset_deletion.c keys/partitioner.c keys/recent_keys.c registry_calls.c
    LINK resolved_letters schema mirror config tls sasl rpc batch wire json env base)
