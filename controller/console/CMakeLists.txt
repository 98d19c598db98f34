# The web console and the JSON API: `sample` gathers, `api` has the handlers, this folder admits and routes.
millrace_library(console
    SOURCES admission.c assets.c console.c logins.c routes.c sessions.c
        api/acls.c api/balancer.c api/calls.c api/cluster.c api/group_offsets.c api/groups.c
        api/hot_keys.c api/input.c api/record_audit.c
        api/messages.c api/overview.c api/produce.c api/quotas.c api/request.c api/scan/scan.c api/settings.c
        api/topics.c api/users.c
        api/queue/dead_letters.c api/queue/queue.c api/queue/resolve.c
        sample/queue_counts.c sample/survey_client_totals.c sample/survey_queues.c sample/survey_trends.c
        api/plots/histories.c sample/history.c sample/shared_letters.c sample/survey_letters.c
        api/decoding.c api/fetch.c api/scan/scan_fetcher.c api/schemas.c api/subjects.c
        api/mirror_changes.c api/mirrors.c sample/mirror_rows.c
        api/deleted_topics.c api/reset/last_reset.c api/reset/reset.c sample/event_rows.c
        sample/catalog.c sample/journal.c sample/link.c sample/positions.c sample/pulse.c sample/rows.c
        sample/survey.c sample/survey_coordinators.c sample/table.c sample/sampler.c
    LINK change_preview kafka_client http rpc runtime security config topic_config metadata audit batch wire json metrics trace base
        mirror tier)
target_link_libraries(console PUBLIC acl_file oauth runtime_schema)

# assets.c includes these files. Their hash in its command line rebuilds it when one changes.
foreach(file openapi.json web/dist/console.css web/dist/console.js web/dist/icon.svg web/dist/index.html)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
    file(SHA1 ${CMAKE_CURRENT_SOURCE_DIR}/${file} hash)
    string(SHA1 assets "${assets}${hash}")
endforeach()
set_source_files_properties(assets.c PROPERTIES
    COMPILE_OPTIONS -Wa,-I${CMAKE_CURRENT_SOURCE_DIR} COMPILE_DEFINITIONS ASSETS_HASH=${assets})
