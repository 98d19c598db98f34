# Millrace. One static library per folder; each folder's CMakeLists.txt names its sources and what it may use, so the
# library graph is the layer diagram. These are the main layers; tests/lint/tidy.py has that of every folder.
#
#   base < batch, env, metrics, trace < tls, wire < metadata < config   common/; only tls knows sessions of OpenSSL
#   config < rpc, runtime < http < client                               common/; only runtime knows libuv
#   quorum < state < machine < api                                      controller/; only quorum knows the Raft library
#   log < replica < cluster < server                                    storage-node/
cmake_minimum_required(VERSION 4.4)
file(STRINGS common/base/version.h version REGEX "define MILLRACE_VERSION")
string(REGEX MATCH "[0-9.]+" version "${version}")
project(millrace VERSION ${version} LANGUAGES C CXX)

foreach(language C CXX)
    set(compiler "${CMAKE_${language}_COMPILER_ID}")
    set(release "${CMAKE_${language}_COMPILER_VERSION}")
    if((compiler STREQUAL "GNU" AND release VERSION_LESS 16) OR (compiler STREQUAL "Clang" AND release VERSION_LESS 22))
        message(FATAL_ERROR "The compiler is too old: ${CMAKE_${language}_COMPILER} is ${compiler} ${release}, and "
            "Millrace needs GCC 16 or Clang 22. deploy/toolchain.sh installs GCC 16.")
    endif()
endforeach()

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_CXX_STANDARD 23) # of the wrappers of RE2, RapidJSON and libprotobuf
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # there are no modules, and the scan needs a further program of clang
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)

option(MILLRACE_SANITIZE "AddressSanitizer and UndefinedBehaviorSanitizer" OFF)
option(MILLRACE_FUZZ "Build the libFuzzer targets (clang)" OFF)
option(MILLRACE_TESTS "Build the tests" OFF)
option(MILLRACE_QUICK_BUILD "Build faster from scratch: see deploy/quick_build.cmake" OFF)
# Off unless tests are built: the new warnings of a newer compiler must not stop a user's build.
option(MILLRACE_WERROR "Treat compiler warnings as errors" ${MILLRACE_TESTS})
if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
    set(CMAKE_BUILD_TYPE Release)
endif()

include(CheckLinkerFlag)
find_package(Python3 3.14 REQUIRED COMPONENTS Interpreter)
include(deploy/libraries.cmake)
include(deploy/ccache.cmake)

add_compile_options(-Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wno-sign-conversion -Wvla -Wundef -Wformat=2 -Wno-format-nonliteral -fno-common -fno-strict-aliasing)
if(MILLRACE_WERROR)
    add_compile_options(-Werror)
endif()
add_compile_options($<$<COMPILE_LANGUAGE:C>:-Wstrict-prototypes> $<$<COMPILE_LANGUAGE:C>:-Wmissing-prototypes>)
# An initialiser clears a whole union, as with clang, and not only its first member.
add_compile_options($<$<C_COMPILER_ID:GNU>:-fzero-init-padding-bits=unions>)
# POSIX and Linux calls are declared everywhere; who may use them is the lint's business (tests/lint).
add_compile_definitions(_GNU_SOURCE)
include_directories(${CMAKE_SOURCE_DIR})

# Full debug information takes a quarter of gcc's time, so CFLAGS may ask for less.
if(NOT CMAKE_C_FLAGS MATCHES "(^| )-g" AND NOT MILLRACE_QUICK_BUILD)
    set(DEBUG_INFORMATION -g)
endif()
# mold links the many test programs several times faster. Released programs are linked by the system's linker.
if(MILLRACE_TESTS)
    check_linker_flag(C -fuse-ld=mold HAVE_MOLD)
    if(HAVE_MOLD)
        set(TEST_LINKER -fuse-ld=mold)
    endif()
endif()

if(MILLRACE_SANITIZE)
    add_compile_options(-fsanitize=address,undefined -fno-sanitize-recover=undefined -fno-omit-frame-pointer ${DEBUG_INFORMATION})
    add_link_options(-fsanitize=address,undefined)
else()
    # Hardening that costs next to nothing; assertions of our own stay on in every build.
    add_compile_options(-fstack-protector-strong -fstack-clash-protection ${DEBUG_INFORMATION})
    if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
        add_compile_options(-fcf-protection)
    elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
        add_compile_options(-mbranch-protection=standard)
    endif()
    add_compile_options(-ftrivial-auto-var-init=zero)
    add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-pie> -Wl,-z,relro,-z,now)
    if(CMAKE_BUILD_TYPE STREQUAL "Release")
        add_compile_options(-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2 -fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=)
    endif()
endif()
set(CMAKE_C_FLAGS_RELEASE "-O2")
set(CMAKE_C_FLAGS_DEBUG "-O1")
set(CMAKE_CXX_FLAGS_RELEASE "${CMAKE_C_FLAGS_RELEASE}")
set(CMAKE_CXX_FLAGS_DEBUG "${CMAKE_C_FLAGS_DEBUG}")
if(MILLRACE_FUZZ)
    add_compile_options(-fsanitize=fuzzer-no-link)
endif()

# The libraries are never installed, so their archives only refer to the objects.
set(CMAKE_C_ARCHIVE_CREATE "<CMAKE_AR> qcsT <TARGET> <OBJECTS>")
set(CMAKE_C_ARCHIVE_FINISH "")

# millrace_library(NAME SOURCES a.c b.c LINK other libraries)
function(millrace_library name)
    cmake_parse_arguments(ARG "" "" "SOURCES;LINK" ${ARGN})
    add_library(${name} STATIC ${ARG_SOURCES})
    target_link_libraries(${name} PUBLIC ${ARG_LINK})
    set_property(GLOBAL APPEND PROPERTY MILLRACE_LIBRARIES ${name})
endfunction()

# millrace_program(NAME SOURCES main.c LINK libraries)
function(millrace_program name)
    cmake_parse_arguments(ARG "" "" "SOURCES;LINK" ${ARGN})
    add_executable(${name} ${ARG_SOURCES})
    target_link_libraries(${name} PRIVATE ${ARG_LINK})
endfunction()

# millrace_test(NAME SOURCES test_x.c LINK libraries LABEL unit COST seconds): one cmocka program. ctest starts the
# tests with a COST first, so that no long one is left to run alone at the end.
function(millrace_test name)
    cmake_parse_arguments(ARG "" "LABEL;COST" "SOURCES;LINK" ${ARGN})
    if(NOT MILLRACE_TESTS)
        return()
    endif()
    add_executable(${name} ${ARG_SOURCES})
    target_link_libraries(${name} PRIVATE ${ARG_LINK} cmocka)
    target_link_options(${name} PRIVATE ${TEST_LINKER})
    # A test's own code runs once, so compiling it takes longer than running it.
    target_compile_options(${name} PRIVATE -Og)
    if(NOT ARG_LABEL)
        set(ARG_LABEL unit)
    endif()
    add_test(NAME ${name} COMMAND ${name})
    # Only what hangs: how long a test takes is the machine's affair, which may have other things to do.
    set_tests_properties(${name} PROPERTIES LABELS ${ARG_LABEL} TIMEOUT 900)
    if(ARG_COST)
        set_tests_properties(${name} PROPERTIES COST ${ARG_COST})
    endif()
endfunction()

# millrace_reads_sources(TEST): the program reads files below MILLRACE_SOURCE, so ./check quick always runs it.
function(millrace_reads_sources name)
    target_compile_definitions(${name} PRIVATE MILLRACE_SOURCE="${CMAKE_SOURCE_DIR}")
    set_property(TEST ${name} APPEND PROPERTY LABELS sources)
endfunction()

# millrace_searches(TEST...): these programs try many seeds or fault points. ./check runs a sample of them with
# sanitizers, and all of them in the optimised build.
add_custom_target(searches)
function(millrace_searches)
    set_property(TEST ${ARGN} APPEND PROPERTY LABELS search)
    add_dependencies(searches ${ARGN})
endfunction()

enable_testing()

foreach(folder
        common/base common/acl common/balance common/batch common/env common/json common/metrics common/pattern
        common/sasl common/trace common/audit common/tls common/wire common/metadata common/config common/rpc
        common/runtime common/oauth common/security common/http common/client
        common/acl/file common/crash
        common/events common/mirror
        common/store common/runtime/store
        common/tier
        common/schema common/schema/avro common/schema/protobuf common/schema/codec common/runtime/schema
        common/schema/json common/schema/registry
        controller/quorum controller/state controller/machine controller/balancer controller/api controller/console controller
        storage-node/log storage-node/log_dirs storage-node/peer storage-node/replica storage-node/cluster
        storage-node/fetcher storage-node/coordinator/runtime storage-node/coordinator/group/base
        storage-node/coordinator/share storage-node/coordinator/group/assignor storage-node/coordinator/group/classic
        storage-node/coordinator/group/consumer storage-node/coordinator/group/share
        storage-node/coordinator/group/streams storage-node/coordinator/group
        storage-node/coordinator/transaction storage-node/coordinator storage-node/server/shard
        storage-node/server/admin storage-node/server/fetch storage-node/server/group storage-node/server/produce
        storage-node/server/share/window storage-node/server/share
        storage-node/server/transaction storage-node/server storage-node/lag storage-node/monitor storage-node/node
        storage-node/mirror/source storage-node/mirror/agent
        storage-node/mirror/copy
        storage-node/schemas storage-node/registry storage-node/registry/http storage-node/scrub
        storage-node/tier
        storage-node/tier/cache
        controller/store storage-node/backup
        storage-node/hot_keys storage-node
        cli/text cli/client cli/reassignment cli/cluster cli/consume cli/dev cli/group cli/produce cli/tools cli/topic
        cli/mirror
        cli/progress cli/spool cli/schemas
        cli/transaction cli/server cli/access cli/diagnose cli/bench cli/queue cli/registry cli/copy cli/setup cli
        tests/bench tests/hostile)
    add_subdirectory(${folder})
endforeach()
if(MILLRACE_TESTS)
    foreach(folder tests/unit tests/sim tests/search tests/lint)
        add_subdirectory(${folder})
    endforeach()
endif()
if(NOT MILLRACE_FUZZ)
    add_subdirectory(deploy)
endif()
if(MILLRACE_FUZZ)
    if(NOT MILLRACE_TESTS)
        add_subdirectory(tests/sim)
    endif()
    add_subdirectory(tests/fuzz)
elseif(MILLRACE_TESTS AND MILLRACE_SANITIZE)
    add_subdirectory(tests/fuzz EXCLUDE_FROM_ALL)
endif()
# With sanitizers, -O0 compiles in a third to a half of the time of -O1. That pays for code in which the tests spend
# little time, which in the fuzzers' build is nearly all code.
if(MILLRACE_SANITIZE AND CMAKE_BUILD_TYPE STREQUAL "Debug")
    get_property(unoptimised GLOBAL PROPERTY MILLRACE_LIBRARIES)
    if(MILLRACE_FUZZ)
        list(FILTER unoptimised EXCLUDE REGEX "^(base|batch|config|env|partition_log|quorum|sim|test_disks)$")
    else()
        list(FILTER unoptimised INCLUDE REGEX "^(cli.*|console|http|oauth|group_streams|node_monitor)$")
    endif()
    foreach(library ${unoptimised})
        target_compile_options(${library} PRIVATE -O0)
    endforeach()
endif()
if(MILLRACE_QUICK_BUILD)
    include(deploy/quick_build.cmake)
endif()
