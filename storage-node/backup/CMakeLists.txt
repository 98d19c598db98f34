# Whole copies of local partitions: uploading them, and downloading them after a restore from the store.
millrace_library(backup_caps SOURCES offset_caps.c LINK metadata batch wire base)
millrace_library(backup
    SOURCES backup_report.c backup_requests.c backups.c copy_download.c copy_history.c copy_removals.c copy_report.c
        copy_schedule.c copy_upload.c removal_range.c worker_share.c
    LINK backup_caps node_tier server_shard replica tier store metadata config trace env base)
