# Level 1 has the functions and lines that backtraces, profiles and sanitizers need. Level 2 adds variables and types, and takes about
# 30% longer to compile. The machine code is the same. Packages and the preset "debug" get level 2.
set(debug_level 2)
if((CAIRN_OPTIMIZED OR CAIRN_SANITIZE) AND NOT CAIRN_STATIC_LIBRARIES)
    set(debug_level 1)
endif()
set(CAIRN_DEBUG_LEVEL ${debug_level} CACHE STRING "debug information: 1 for lines, 2 also for variables")
add_compile_options($<$<CONFIG:Debug,RelWithDebInfo>:-g${CAIRN_DEBUG_LEVEL}>)
