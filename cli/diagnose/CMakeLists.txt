# The commands for trouble: top, doctor, bundle, log-level and log scrub.
millrace_library(cli_diagnose
    SOURCES bundle.c doctor.c findings.c inventory.c log_level.c log_scrub.c production.c production_rules.c redact.c
        metrics_page.c pinned_settings.c policy_check.c schema_positions.c standby_check.c top.c
    LINK cli_schemas cli_client cli_text tier topic_config runtime wire json base)
