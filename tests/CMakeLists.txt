# Every tests/unit/**/NAME_test.c and tests/sim/NAME_test.c is one cmocka program and one ctest entry.
# Shared fixtures: tests/lib and tests/sim/lib.

# With GNU ld, linking the test programs takes as long as compiling them.
include(CheckLinkerFlag)
check_linker_flag(C -fuse-ld=mold CAIRN_HAS_MOLD)
if(CAIRN_HAS_MOLD)
    add_link_options(-fuse-ld=mold)
endif()

# A test's own code runs for less time than optimizing it would take. The product and the fixtures stay optimized.
set(test_options "")
if(NOT CAIRN_SANITIZE)
    set(test_options -O0 "SHELL:-U_FORTIFY_SOURCE")
endif()

file(GLOB lib_sources CONFIGURE_DEPENDS lib/*.c sim/lib/*.c)
if(lib_sources)
    add_library(cairn_test_lib STATIC ${lib_sources})
    target_compile_options(cairn_test_lib PRIVATE ${CAIRN_WARNINGS})
    # The simulations must find their recorded seeds from any working directory.
    set_source_files_properties(sim/lib/seed_settings.c PROPERTIES COMPILE_DEFINITIONS "CAIRN_SOURCE_DIR=\"${CMAKE_SOURCE_DIR}\"")
else()
    add_library(cairn_test_lib INTERFACE)
endif()

# The whole product as one shared object. Linking its archives into each of 200 test programs takes minutes and gigabytes.
add_library(cairn_shared SHARED ${HIGHWAY_HASH_OBJECTS})
set_source_files_properties(${HIGHWAY_HASH_OBJECTS} PROPERTIES GENERATED ON)
add_dependencies(cairn_shared cairn_features_migration_disks)
foreach(module ${CAIRN_MODULES})
    target_sources(cairn_shared PRIVATE $<TARGET_OBJECTS:${module}>)
endforeach()
set(shared_libraries ${CAIRN_LIBRARIES})
list(REMOVE_ITEM shared_libraries PkgConfig::RAFT) # Debian's archive cannot go into a shared object; that of build/libraft can
target_link_libraries(cairn_shared PUBLIC ${shared_libraries} ${RAFT_LINK_LIBRARIES})
target_include_directories(cairn_shared SYSTEM PUBLIC ${RAFT_INCLUDE_DIRS})
target_link_options(cairn_shared PRIVATE $<TARGET_PROPERTY:cairn_product,INTERFACE_LINK_OPTIONS>)

add_custom_target(unit_tests) # all that ctest runs
file(GLOB_RECURSE test_sources CONFIGURE_DEPENDS unit/*_test.c sim/*_test.c)
foreach(source ${test_sources})
    get_filename_component(name ${source} NAME_WE)
    add_executable(${name} ${source})
    target_compile_options(${name} PRIVATE ${CAIRN_WARNINGS} ${test_options})
    target_link_libraries(${name} PRIVATE cairn_test_lib cairn_shared PkgConfig::CMOCKA)
    add_dependencies(unit_tests ${name})
    add_test(NAME ${name} COMMAND ${name} WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
    set_tests_properties(${name} PROPERTIES TIMEOUT 900)
endforeach()

if(CAIRN_IPSEC_MB)
    target_compile_definitions(aead_test PRIVATE CAIRN_IPSEC_MB)
endif()

if(NOT CAIRN_LDAP)
    target_compile_definitions(interrupted_calls_test PRIVATE CAIRN_WITHOUT_LDAP)
endif()

# Simulations that are too long for ctest: sim/run_upkeep.sh.
foreach(name rebuild_scale upkeep_load)
    add_executable(sim_${name} EXCLUDE_FROM_ALL sim/${name}.c)
    target_compile_options(sim_${name} PRIVATE ${CAIRN_WARNINGS})
    target_link_libraries(sim_${name} PRIVATE cairn_test_lib cairn_shared PkgConfig::CMOCKA)
endforeach()

add_custom_target(threaded_tests) # those that also run under ThreadSanitizer
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS threaded.txt)
file(STRINGS threaded.txt threaded_names REGEX "^[a-z0-9_]+$")
add_dependencies(threaded_tests ${threaded_names})

# Every tests/fuzz/NAME_fuzz.c defines LLVMFuzzerTestOneInput. Without CAIRN_FUZZ it is replayed over tests/fuzz/corpus/NAME
# as a ctest entry; with it (clang) it is a libFuzzer program: `make fuzz`.
add_library(fuzz_replay OBJECT fuzz/replay_main.c)
file(GLOB fuzz_sources CONFIGURE_DEPENDS fuzz/*_fuzz.c)
foreach(source ${fuzz_sources})
    get_filename_component(name ${source} NAME_WE)
    string(REPLACE "_fuzz" "" corpus ${name})
    add_executable(${name} ${source})
    target_link_libraries(${name} PRIVATE cairn_test_lib cairn_shared)
    if(CAIRN_FUZZ)
        target_compile_options(${name} PRIVATE -fsanitize=fuzzer)
        target_link_options(${name} PRIVATE -fsanitize=fuzzer)
    else()
        target_compile_options(${name} PRIVATE ${test_options})
        target_link_libraries(${name} PRIVATE fuzz_replay)
        add_dependencies(unit_tests ${name})
        add_test(NAME ${name} COMMAND ${name} ${CMAKE_CURRENT_SOURCE_DIR}/fuzz/corpus/${corpus})
    endif()
endforeach()

# Requests signed by botocore against our door.
set(test_python ${CMAKE_SOURCE_DIR}/tools/dev/python)
add_executable(sigv4_verify clients/sigv4_verify.c)
target_compile_options(sigv4_verify PRIVATE ${CAIRN_WARNINGS})
target_link_libraries(sigv4_verify PRIVATE cairn_product)
add_executable(auth_timing clients/auth_timing.c)
target_compile_options(auth_timing PRIVATE ${CAIRN_WARNINGS})
target_link_libraries(auth_timing PRIVATE cairn_product m)
add_test(NAME sigv4_differential COMMAND ${test_python}
         ${CMAKE_CURRENT_SOURCE_DIR}/clients/sigv4_differential.py $<TARGET_FILE:sigv4_verify>)
set_tests_properties(sigv4_differential PROPERTIES TIMEOUT 120)

# Random policies and requests: our engine against a second evaluator.
add_executable(policy_verify iam/policy_verify.c)
target_compile_options(policy_verify PRIVATE ${CAIRN_WARNINGS})
target_link_libraries(policy_verify PRIVATE cairn_product)
add_dependencies(unit_tests sigv4_verify policy_verify)
add_test(NAME policy_differential COMMAND ${test_python}
         ${CMAKE_CURRENT_SOURCE_DIR}/iam/policy_differential.py $<TARGET_FILE:policy_verify>)
set_tests_properties(policy_differential PROPERTIES TIMEOUT 900 ENVIRONMENT PYTHONPATH=${CMAKE_SOURCE_DIR})

# What `make test` builds. A name in slow.txt that is no test is an error.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS slow.txt)
file(STRINGS slow.txt slow_names REGEX "^[a-z0-9_]+$")
if(NOT CAIRN_FUZZ)
    set_tests_properties(${slow_names} PROPERTIES LABELS slow)
endif()
get_target_property(quick_names unit_tests MANUALLY_ADDED_DEPENDENCIES)
list(REMOVE_ITEM quick_names ${slow_names})
add_custom_target(quick_tests)
add_dependencies(quick_tests ${quick_names})

# Preloaded into the server that tests/budgets measures. Not with sanitizers: they have an allocator of their own.
add_library(budget_counters MODULE EXCLUDE_FROM_ALL budgets/counters.c)
target_compile_options(budget_counters PRIVATE ${CAIRN_WARNINGS} -fno-builtin "SHELL:-U_FORTIFY_SOURCE")

# What a heartbeat costs the leader, for `make bench-heartbeat`.
add_executable(bench_heartbeat EXCLUDE_FROM_ALL bench/heartbeat.c)
target_compile_options(bench_heartbeat PRIVATE ${CAIRN_WARNINGS})
target_link_libraries(bench_heartbeat PRIVATE cairn_test_lib cairn_shared)

# A disk with a large index, for tests/scale/run_large.py.
add_executable(large_index EXCLUDE_FROM_ALL scale/large_index.c)
target_compile_options(large_index PRIVATE ${CAIRN_WARNINGS})
target_link_libraries(large_index PRIVATE cairn_test_lib cairn_product)

# This program as the next release may be, for tests/upgrade/versions.py: copies of the files that a patch changes, and the files
# that take what is new from the header among them.
set(next_patch ${CMAKE_CURRENT_SOURCE_DIR}/upgrade/next_release.patch)
set(next_dir ${CMAKE_CURRENT_BINARY_DIR}/next)
file(STRINGS ${next_patch} next_names REGEX "^--- a/")
list(TRANSFORM next_names REPLACE "^--- a/" "")
list(TRANSFORM next_names PREPEND ${CMAKE_SOURCE_DIR}/ OUTPUT_VARIABLE next_sources)
list(TRANSFORM next_names PREPEND ${next_dir}/ OUTPUT_VARIABLE next_copies)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${next_patch})
add_custom_command(OUTPUT ${next_copies} DEPENDS ${next_sources} ${next_patch} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} VERBATIM
                   COMMAND mkdir -p ${next_dir}
                   COMMAND cp --parents ${next_names} ${next_dir}
                   COMMAND patch --silent --strip=1 --no-backup-if-mismatch --directory=${next_dir} --input=${next_patch})
add_executable(cairn_next EXCLUDE_FROM_ALL ${next_copies} ${CMAKE_SOURCE_DIR}/main.c ${CMAKE_SOURCE_DIR}/common/rpc/rpc_schema.c
               ${CMAKE_SOURCE_DIR}/storage-node/node.c ${CMAKE_SOURCE_DIR}/storage-node/node_data.c)
target_include_directories(cairn_next BEFORE PRIVATE ${next_dir})
set_target_properties(cairn_next PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
target_compile_options(cairn_next PRIVATE ${CAIRN_WARNINGS})
target_link_libraries(cairn_next PRIVATE cairn_product)

# The program with a counter of checksummed bytes, for budgets/cluster_budgets.py.
add_executable(cairn_counted EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/main.c budgets/crc_counter.c)
target_compile_options(cairn_counted PRIVATE ${CAIRN_WARNINGS})
target_link_options(cairn_counted PRIVATE LINKER:--wrap=crc32c,--wrap=crc32c_update)
target_link_libraries(cairn_counted PRIVATE cairn_product)

# The program with a record of the locks that it takes, for budgets/lock_budgets.py. Its objects take the place of the libraries'.
set(module_sources "")
foreach(module ${CAIRN_MODULES})
    get_target_property(sources ${module} SOURCES)
    list(APPEND module_sources ${sources})
endforeach()
execute_process(COMMAND grep -ls spin_lock_take ${module_sources} OUTPUT_VARIABLE spinning OUTPUT_STRIP_TRAILING_WHITESPACE)
string(REPLACE "\n" ";" spinning "${spinning}")
add_executable(cairn_locks EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/main.c budgets/lock_counter.c ${spinning})
target_compile_options(cairn_locks PRIVATE ${CAIRN_WARNINGS} "SHELL:-include tests/budgets/lock_counter.h" -fno-optimize-sibling-calls)
target_link_libraries(cairn_locks PRIVATE cairn_product)

# What a placement costs, for `make bench-placement`.
add_executable(bench_placement EXCLUDE_FROM_ALL bench/placement_cost.c)
target_compile_options(bench_placement PRIVATE ${CAIRN_WARNINGS})
target_link_libraries(bench_placement PRIVATE cairn_test_lib cairn_product)

# The CPU time that moving an object cannot avoid, for `make bench-peers`.
add_executable(bench_floor bench/floor.c)
target_compile_options(bench_floor PRIVATE ${CAIRN_WARNINGS})
target_link_libraries(bench_floor PRIVATE cairn_product)

# The model of a hard disk, for `make bench-peers`.
pkg_check_modules(FUSE3 QUIET IMPORTED_TARGET fuse3)
if(FUSE3_FOUND)
    add_executable(bench_hard_disk bench/hard_disk.c)
    target_compile_options(bench_hard_disk PRIVATE ${CAIRN_WARNINGS})
    target_compile_definitions(bench_hard_disk PRIVATE _GNU_SOURCE _FILE_OFFSET_BITS=64)
    target_link_libraries(bench_hard_disk PRIVATE PkgConfig::FUSE3)
endif()

# What planning the placement groups costs, for `make bench-layout`.
add_executable(bench_layout bench/layout_time.c lib/layout_world.c)
target_compile_options(bench_layout PRIVATE ${CAIRN_WARNINGS})
target_link_libraries(bench_layout PRIVATE cairn_product)

# Makes and audits large metadata, for `make bench-state`.
add_executable(bench_state bench/state.c)
target_compile_options(bench_state PRIVATE ${CAIRN_WARNINGS})
target_link_libraries(bench_state PRIVATE cairn_product)

# What a decision of access costs, for `make iam-scale`.
add_executable(bench_decide bench/decide.c)
target_compile_options(bench_decide PRIVATE ${CAIRN_WARNINGS})
target_link_libraries(bench_decide PRIVATE cairn_product)
