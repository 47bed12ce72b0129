# Links the commit into the program (common/base/build_id.h). Every build runs this file as a script, which rewrites the generated
# source only if the commit has changed.
if(CMAKE_SCRIPT_MODE_FILE)
    execute_process(COMMAND ${CMAKE_CURRENT_LIST_DIR}/../source_commit.sh OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE
                    COMMAND_ERROR_IS_FATAL ANY)
    if(NOT commit STREQUAL "")
        string(PREPEND commit "+")
    endif()
    file(CONFIGURE OUTPUT ${output} CONTENT [[
#include "common/base/build_id.h"
const char *build_id(void) { return CAIRN_VERSION "@commit@"; }
]])
    return()
endif()

set(commit_source ${CMAKE_BINARY_DIR}/build_commit.c)
add_custom_target(find_commit BYPRODUCTS ${commit_source} COMMENT "Looking up the commit"
                  COMMAND ${CMAKE_COMMAND} -Doutput=${commit_source} -P ${CMAKE_CURRENT_LIST_FILE} VERBATIM)
target_sources(cairn PRIVATE ${commit_source})
