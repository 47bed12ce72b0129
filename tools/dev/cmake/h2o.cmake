# Builds the one file of h2o that Cairn uses: the parser of request heads.
# Debian 13 has no libh2o, and Debian 12 no static one. Sanitizer and fuzzer builds always compile it, so that it is instrumented.
set(CAIRN_H2O_SOURCE "" CACHE PATH "the unpacked source of h2o 2.2; by default Debian 12's source package is fetched")
set(h2o_source ${CAIRN_H2O_SOURCE})
if(NOT h2o_source)
    set(h2o_source ${CMAKE_SOURCE_DIR}/build/sources/h2o)
    file(LOCK ${h2o_source}.lock GUARD FILE) # several presets may be configured at once
    if(NOT EXISTS ${h2o_source}/cairn-version)
        execute_process(COMMAND ${CMAKE_SOURCE_DIR}/tools/dev/dist/dist.py h2o WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} RESULT_VARIABLE failed)
        if(failed)
            message(FATAL_ERROR "The source of h2o could not be fetched. Name a copy with -DCAIRN_H2O_SOURCE=FOLDER.")
        endif()
    endif()
endif()

add_library(h2o_parts STATIC ${h2o_source}/deps/picohttpparser/picohttpparser.c)
set_target_properties(h2o_parts PROPERTIES C_EXTENSIONS ON)
target_compile_options(h2o_parts PRIVATE -w -UNDEBUG)
add_library(PkgConfig::H2O ALIAS h2o_parts)
