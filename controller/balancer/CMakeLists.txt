# Heals and balances the cluster: schedules the plans of common/balance on the active controller.
millrace_library(controller_balancer
    SOURCES balancer.c moves.c roster.c settings.c space.c status.c survey.c
    LINK controller_machine controller_state balance metadata topic_config config trace wire env base)
