# The commands for access to a shared cluster: ACLs, quotas and named profiles.
millrace_library(cli_access
    SOURCES access_options.c
        acl_command.c acl_list.c acl_requests.c acl_rules.c acl_test_command.c profile_command.c
        quota_command.c quota_text.c token_command.c
        acl_file_command.c queue_owners.c
    LINK cli_client cli_text rpc security metadata config acl wire json sasl base)
target_link_libraries(cli_access PUBLIC acl_file)
