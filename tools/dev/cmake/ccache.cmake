# Compiles through ccache where it is installed, unless another launcher was chosen.
# With paths relative to the checkout, a second checkout finds the first one's objects in the cache.
# In depend mode a miss does not run the preprocessor a second time.
find_program(CCACHE ccache)
if(CCACHE AND NOT DEFINED CMAKE_C_COMPILER_LAUNCHER)
    set(CMAKE_C_COMPILER_LAUNCHER env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_DEPEND=1 ${CCACHE})
    add_compile_options(-fdebug-prefix-map=${CMAKE_SOURCE_DIR}=.)
endif()
