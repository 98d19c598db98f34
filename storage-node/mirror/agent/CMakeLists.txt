# Separate, because it reads records, and the group coordinator's headers have another struct consumer_limits.
millrace_library(mirror_schemas SOURCES schema_conflicts.c LINK schema batch json base)

# The agents of mirror links, and the node's handlers for the status of mirrors and for tasks with a source.
millrace_library(mirror_agent
    SOURCES acl_sync.c agent.c agent_rules.c check.c findings.c group_reader.c group_sync.c promotion.c
        acl_rules.c cluster_gaps.c group_config_plan.c group_config_sync.c group_differences.c leftovers.c notices.c
        plan_reverse.c requests.c round.c schema_comparison.c source_history.c topic_plan.c topic_sync.c
    LINK mirror_copy mirror_source server_shard cluster kafka_client mirror balance topic_config metadata rpc acl wire
        mirror_schemas schema tier env trace base)
