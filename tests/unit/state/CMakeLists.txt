millrace_test(test_state
    SOURCES test_acls.c test_balancer.c
            test_cluster_acls.c
            test_brokers.c test_configs.c test_election.c test_features.c test_log_ends.c test_main.c test_model.c
            test_moves.c test_node_settings.c test_partitions.c test_placement.c test_sessions.c test_topics.c test_users.c
            test_quotas.c test_restore.c test_tokens.c
            test_log_starts.c test_lost_tails.c
            test_impaired.c test_mirrors.c
            test_tier.c settings/test_safe_defaults.c
    LINK test_image_hash controller_balancer controller_state metadata topic_config config wire base COST 20)
