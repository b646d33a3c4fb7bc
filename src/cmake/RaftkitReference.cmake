# Writes the API reference: cmake -DDOXYGEN=PROGRAM -DVERSION=X.Y.Z -DOUTPUT=DIRECTORY -P RaftkitReference.cmake
# Its first page is the guide's list of headers by task.
get_filename_component(root ${CMAKE_CURRENT_LIST_DIR}/../.. ABSOLUTE)

file(READ ${root}/docs/embedding.md guide)
if(NOT guide MATCHES "\n## Which header to include\n(.*)")
  message(FATAL_ERROR "docs/embedding.md has no section 'Which header to include'.")
endif()
string(REGEX REPLACE "\n## .*" "" tasks "${CMAKE_MATCH_1}")
string(REGEX REPLACE "\\[([^]]*)\\]\\([^)]*\\)" "\\1" tasks "${tasks}")  # The manual's pages are not part of the reference.
string(REPLACE "\n### " "\n# " tasks "${tasks}")

file(REMOVE_RECURSE ${OUTPUT}/api)
file(WRITE ${OUTPUT}/tasks.md "# API reference\n${tasks}")
# Doxygen warns of specializations whose namespaces it has not seen.
file(WRITE ${OUTPUT}/namespaces.dox "namespace std {} namespace boost { namespace asio {} namespace system {} }\n")
file(WRITE ${OUTPUT}/Doxyfile "
PROJECT_NAME = raftkit
PROJECT_NUMBER = ${VERSION}
INPUT = tasks.md namespaces.dox \"${root}/include\"
USE_MDFILE_AS_MAINPAGE = tasks.md
RECURSIVE = YES
EXCLUDE = \"${root}/include/raftkit/detail\"
EXCLUDE_SYMBOLS = detail runtime
STRIP_FROM_PATH = \"${root}/include\" .
STRIP_FROM_INC_PATH = \"${root}/include\"
FORCE_LOCAL_INCLUDES = YES
EXTRACT_ALL = YES
JAVADOC_AUTOBRIEF = YES
SORT_MEMBER_DOCS = NO
STRIP_CODE_COMMENTS = NO
HTML_OUTPUT = api
GENERATE_LATEX = NO
HAVE_DOT = NO
QUIET = YES
")
execute_process(COMMAND ${DOXYGEN} WORKING_DIRECTORY ${OUTPUT} COMMAND_ERROR_IS_FATAL ANY)
