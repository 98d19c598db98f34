# What commands share: connections to servers, client properties, prompts.
millrace_library(cli_client
    SOURCES address.c assignor.c cli.c cluster.c configs.c confirm.c
        group_topics.c groups.c messages.c offsets.c password.c profiles.c properties.c
        programs.c property_options.c replace_file.c routes.c servers.c session.c share_groups.c
        voters.c
        mirrors.c
        node_watch.c
        tier_status.c
        config_options.c
    LINK cli_progress cli_text kafka_client rpc runtime config tls wire batch env json sasl base)
target_link_libraries(cli_client PUBLIC metadata tier)
