# The Kafka protocol on connections. Its folders use each other downwards only: this one < server < client.
millrace_library(rpc
    SOURCES client/channel.c client/client.c client/client_authenticator.c client/forward.c deferred_free.c problems.c
        directory_problems.c offline_partitions.c problem_table.c cluster_rules.c release_floor.c verdict.c
        server/apis/acl_apis.c server/apis/api_versions.c server/apis/client_quotas.c server/apis/log_level.c
        server/apis/self_report.c server/apis/shared_apis.c server/apis/store_check.c server/apis/token_requests.c
        server/apis/event_report.c server/apis/listener_problems.c
        server/audit/audit.c server/audit/audit_access.c server/audit/audit_changes.c server/audit/audit_groups.c
        server/auth/access.c server/auth/authorizer.c server/auth/certificate.c server/auth/login_session.c
        server/auth/on_behalf.c server/auth/reauthorize.c server/auth/server_authenticator.c server/connection.c
        server/connection_usage.c server/envelope.c server/error_response.c server/image_request.c server/muted_input.c
        server/offload.c server/order.c server/quota/connection_limiter.c server/quota/crowding.c
        server/quota/lock_grace.c server/quota/quota_ledger.c server/quota/quota_limit.c server/quota/throttling.c
        server/receive_block.c server/request.c server/request_counters.c server/server.c server/migration.c
    LINK events mirror tier oauth audit topic_config metadata wire env metrics sasl security tls trace base)
