# require_library(PREFIX MODULE [LEAST VERSION [BECAUSE REASON]] [OPTION NAME])
#
# Finds a module of pkg-config, as the target PkgConfig::PREFIX and the variables PREFIX_*. Otherwise it stops with the reason and the
# remedy. OPTION names the option that leaves the library out.
function(require_library prefix module)
    cmake_parse_arguments(PARSE_ARGV 2 arg "" "LEAST;BECAUSE;OPTION" "")
    set(remedy "Install its development package (tools/dev/packages.txt has Debian's name)")
    if(arg_OPTION)
        string(APPEND remedy ", or build without it: -D${arg_OPTION}=OFF")
    endif()
    if(NOT arg_BECAUSE)
        set(arg_BECAUSE "no older version has been tested")
    endif()
    pkg_check_modules(${prefix} QUIET IMPORTED_TARGET ${module})
    if(NOT ${prefix}_FOUND)
        message(FATAL_ERROR "pkg-config does not find ${module}. ${remedy}.")
    endif()
    if(arg_LEAST AND ${prefix}_VERSION VERSION_LESS arg_LEAST)
        set(${prefix}_FOUND "" CACHE INTERNAL "") # so that the next run looks again
        message(FATAL_ERROR "Cairn needs ${module} ${arg_LEAST} or later, not ${${prefix}_VERSION}: ${arg_BECAUSE}. ${remedy}.")
    endif()
    set(${prefix}_LINK_LIBRARIES ${${prefix}_LINK_LIBRARIES} PARENT_SCOPE) # the others are in the cache
endfunction()
