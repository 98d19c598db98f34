# Regular expressions, by a library that speaks C++ only. It and the C++ runtime are linked statically where the library
# stands alone: from version 11 on it needs Abseil.
add_library(pattern STATIC pattern.cc)
target_include_directories(pattern PRIVATE ${RE2_INCLUDE_DIRS})
if(RE2_VERSION VERSION_LESS 11)
    find_library(RE2_ARCHIVE libre2.a REQUIRED)
    target_link_libraries(pattern PUBLIC ${RE2_ARCHIVE} Threads::Threads)
    target_link_options(pattern PUBLIC -static-libstdc++)
else()
    target_link_libraries(pattern PUBLIC ${RE2_LINK_LIBRARIES})
endif()
