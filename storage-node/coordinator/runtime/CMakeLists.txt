# Runs a coordinator's state machine on a partition of an internal topic.
millrace_library(coordinator_runtime
    SOURCES coordinator.c coordinator_load.c names.c owned_string.c
    LINK replica wire batch env trace base)
target_link_libraries(coordinator_runtime PUBLIC topic_pattern)

# Regular expressions, by a library that speaks C++ only. It and the C++ runtime are linked statically where the library
# stands alone: from version 11 on it needs Abseil.
add_library(topic_pattern STATIC topic_pattern.cc)
target_include_directories(topic_pattern PRIVATE ${RE2_INCLUDE_DIRS})
if(RE2_VERSION VERSION_LESS 11)
    find_library(RE2_ARCHIVE libre2.a REQUIRED)
    target_link_libraries(topic_pattern PUBLIC ${RE2_ARCHIVE} Threads::Threads)
    target_link_options(topic_pattern PUBLIC -static-libstdc++)
else()
    target_link_libraries(topic_pattern PUBLIC ${RE2_LINK_LIBRARIES})
endif()
