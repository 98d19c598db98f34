millrace_library(config
    SOURCES addresses.c config.c config_definition.c controller_config.c group_keys.c members.c monitoring_config.c
        node_config.c oauth_config.c properties.c protocols.c sasl_config.c security_keys.c server_config.c
        server_keys.c tls_config.c token_keys.c
        http_access.c machine_defaults.c placeholders.c setting.c store_config.c
    LINK oauth audit tls sasl base env trace)

# Configs of topics and groups, whose values come from the metadata image too.
millrace_library(topic_config
    SOURCES cluster/broker_logger.c cluster/cluster_acls.c cluster/config_describe.c
        cluster/group_config.c cluster/internal_topics.c cluster/reported_settings.c cluster/share_config.c
        cluster/topic_config.c cluster/topic_config_values.c cluster/topic_policy.c cluster/feature_support.c
        cluster/agreed_retention.c cluster/queue_retention.c cluster/safe_defaults.c cluster/http_login.c
        cluster/setting_scope.c
    LINK config metadata pattern wire)

# The texts that the command line and the console show for a change of settings.
millrace_library(change_preview SOURCES cluster/change_preview.c LINK topic_config config json wire base)
