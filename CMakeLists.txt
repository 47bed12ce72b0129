# Cairn. Its modules are the folders of tools/dev/check/layers.txt.
cmake_minimum_required(VERSION 3.25...4.4)
project(cairn VERSION 0.11.0 LANGUAGES C)

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)

set(CAIRN_SANITIZE "" CACHE STRING "address (with undefined) or thread")
option(CAIRN_FUZZ "link tests/fuzz with libFuzzer (clang only)" OFF)
option(CAIRN_COVERAGE "count the lines and branches that run, for `make coverage` (clang only)" OFF)
set(CAIRN_STATIC_LIBRARIES "" CACHE PATH "set by `make dist`: the folder of the libraries to link in")

if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "" FORCE)
endif()
if(CMAKE_BUILD_TYPE MATCHES "^(Release|RelWithDebInfo|MinSizeRel)$")
    set(CAIRN_OPTIMIZED ON)
    add_compile_options(-ffile-prefix-map=${CMAKE_SOURCE_DIR}=.) # no path of the build machine goes into the program
endif()

include(tools/dev/cmake/ccache.cmake)
include(tools/dev/cmake/debug_level.cmake)
include(tools/dev/cmake/warnings.cmake)
include(tools/dev/cmake/sanitizers.cmake)
if(CAIRN_FUZZ)
    add_compile_options(-fsanitize=fuzzer-no-link)
endif()
if(CAIRN_STATIC_LIBRARIES)
    include(tools/dev/cmake/static_deps.cmake)
else()
    include(tools/dev/cmake/deps.cmake)
endif()

add_compile_definitions(_GNU_SOURCE CAIRN_VERSION="${PROJECT_VERSION}" $<$<CONFIG:Debug>:CAIRN_SLOW_ASSERTS>)
include_directories(${CMAKE_SOURCE_DIR})

include(tools/dev/cmake/modules.cmake)
include(tools/dev/cmake/highway_hash.cmake)

# The description of the admin API.
file(GLOB openapi_sources CONFIGURE_DEPENDS server/admin/openapi/*.yaml)
add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/admin_openapi.c
                   DEPENDS ${openapi_sources} tools/dev/admin_api.py server/admin/admin_routes.def gateway/access/policy/operator_action.c
                           CMakeLists.txt
                   COMMAND python3 -B ${CMAKE_SOURCE_DIR}/tools/dev/admin_api.py ${CMAKE_BINARY_DIR}/admin_openapi.c VERBATIM)
target_sources(cairn_server_admin PRIVATE ${CMAKE_BINARY_DIR}/admin_openapi.c)

# What `cairn support dashboards` writes.
file(GLOB monitoring_sources CONFIGURE_DEPENDS deploy/monitoring/*.py deploy/monitoring/*.yml)
set(monitoring_made ${CMAKE_BINARY_DIR}/monitoring_files)
add_custom_command(OUTPUT ${monitoring_made}.c DEPENDS ${monitoring_sources}
                   COMMAND python3 -B ${CMAKE_SOURCE_DIR}/deploy/monitoring/generate.py ${monitoring_made}.c VERBATIM)
target_sources(cairn_tools_cli PRIVATE ${monitoring_made}.c)

add_executable(cairn ${CMAKE_SOURCE_DIR}/main.c)
target_compile_options(cairn PRIVATE ${CAIRN_WARNINGS})
target_link_libraries(cairn PRIVATE cairn_product)
include(tools/dev/cmake/commit.cmake)
include(tools/dev/cmake/console.cmake)
include(tools/dev/cmake/library_versions.cmake)
if(CAIRN_COVERAGE)
    include(tools/dev/cmake/coverage.cmake)
endif()
include(tools/dev/cmake/install.cmake)

if(BUILD_TESTING)
    enable_testing()
    add_subdirectory(tests)
endif()
