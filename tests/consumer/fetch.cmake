# Included by CMake at project(): from then on find_package(raftkit) fetches and compiles the sources of
# -DREPOSITORY=URL -DCOMMIT=NAME.
include(FetchContent)
FetchContent_Declare(raftkit GIT_REPOSITORY ${REPOSITORY} GIT_TAG ${COMMIT} OVERRIDE_FIND_PACKAGE)
