"""A regular package, so that an installed library with a folder of this name cannot hide it."""
