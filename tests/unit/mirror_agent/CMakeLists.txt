millrace_test(test_acl_rules SOURCES test_acl_rules.c LINK test_fixtures mirror_agent)
millrace_test(test_agent_rules SOURCES test_agent_rules.c LINK test_fixtures mirror_agent)
millrace_test(test_link_files SOURCES test_link_files.c LINK test_fixtures mirror_source)
millrace_test(test_topic_plan SOURCES test_topic_plan.c LINK test_fixtures mirror_agent)
