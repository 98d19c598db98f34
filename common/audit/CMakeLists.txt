# The audit log: its records, their queue and its files.
millrace_library(audit SOURCES audit_budget.c audit_file.c audit_log.c audit_recent.c audit_record.c
    LINK json metrics env trace base Threads::Threads)
