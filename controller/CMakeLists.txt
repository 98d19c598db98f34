millrace_library(controller
    SOURCES controller.c controller_metrics.c controller_monitor.c identity.c options.c restore.c
    LINK console security controller_api controller_machine controller_state quorum http metrics config topic_config
        rpc trace env base)
millrace_program(millrace-controller SOURCES main.c LINK crash controller runtime_store runtime)
target_link_libraries(controller PUBLIC controller_store)
target_link_libraries(millrace-controller PRIVATE runtime_schema)
