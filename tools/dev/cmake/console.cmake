# Bundles console/ and embeds its files in the program (server/console/console_assets.h).
option(CAIRN_CONSOLE "build the web console, which needs Node.js and npm" ON)

set(console_source ${CMAKE_SOURCE_DIR}/console)
set(console_output ${CMAKE_BINARY_DIR}/console)

if(CAIRN_CONSOLE)
    file(GLOB_RECURSE console_inputs CONFIGURE_DEPENDS ${console_source}/src/*)
    add_custom_command(OUTPUT ${console_output}/console_assets.c ${console_output}/libraries.json
                       DEPENDS ${console_inputs} console/build.mjs console/package-lock.json console/tsconfig.json
                       COMMAND ${console_source}/install.sh build node build.mjs ${console_output} VERBATIM)
    target_sources(cairn PRIVATE ${console_output}/console_assets.c)
else()
    list(APPEND CAIRN_LEFT_OUT "console -DCAIRN_CONSOLE=OFF")
    file(REMOVE ${console_output}/libraries.json) # tools/dev/dist would list the libraries of an earlier build
endif()
