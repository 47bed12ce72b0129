# The warnings of the house style. They are errors in the unoptimized builds that developers make, and in CI, which sets CAIRN_WERROR=ON
# in the environment. They are not in a user's build, which a newer compiler must not stop.
set(CAIRN_WARNINGS
    -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Wvla -Wstrict-prototypes
    -Wmissing-prototypes -Wformat=2)
if(CAIRN_OPTIMIZED)
    option(CAIRN_WERROR "treat warnings as errors" OFF)
else()
    option(CAIRN_WERROR "treat warnings as errors" ON)
endif()
if(CAIRN_WERROR)
    list(APPEND CAIRN_WARNINGS -Werror)
endif()
