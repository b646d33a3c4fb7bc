# Writes the API reference: cmake -DDOXYGEN=PROGRAM -DVERSION=X.Y.Z -DOUTPUT=DIRECTORY -P RaftkitReference.cmake
# Its first page is reference_introduction.md, followed by the headers of each tier.
get_filename_component(root ${CMAKE_CURRENT_LIST_DIR}/../.. ABSOLUTE)

set(about_start "All that a first program needs. `service.hpp` includes the others, except those for RocksDB and the simulator.")
set(about_extend "The options, hooks and helpers that extend a `Service`.")
set(about_expert "The layers below `Service`, and the interfaces for your own storage and transport.")

# The comment at the top of a header describes it, and names its tier. Indented lines in it are an example.
file(GLOB headers RELATIVE ${root}/include ${root}/include/raftkit/*.hpp ${root}/include/raftkit/testing/*.hpp)
foreach(header IN LISTS headers)
  file(READ ${root}/include/${header} text)
  if(NOT text MATCHES "^((//[^\n]*\n)+)//\n// Tier: ([a-z]+)\\.\n")
    message(FATAL_ERROR "${header} does not begin with a comment that describes it and names its tier.")
  endif()
  set(tier ${CMAKE_MATCH_3})
  string(REPLACE "\n//" "\n///" comment "\n${CMAKE_MATCH_1}")
  string(REPLACE "\n///   " "\n///     " comment "${comment}")
  string(APPEND descriptions "/// @file ${header}\n/// @ingroup ${tier}${comment}\n")
  string(REPLACE "\n/// " " " sentence "${comment}")
  string(REGEX REPLACE "\\.[ \n].*" "." sentence "${sentence}")
  string(REPLACE "raftkit/" "" name ${header})
  string(APPEND rows_${tier} "| @ref ${header} \"${name}\" |${sentence} |\n")
endforeach()

file(READ ${CMAKE_CURRENT_LIST_DIR}/reference_introduction.md page)
foreach(tier IN ITEMS start extend expert)
  string(APPEND page "\n# The tier ${tier}\n\n${about_${tier}}\n\n| Header | Contents |\n|---|---|\n${rows_${tier}}")
  string(APPEND descriptions "/// @defgroup ${tier} The tier ${tier}\n/// ${about_${tier}}\n\n")
endforeach()

file(REMOVE_RECURSE ${OUTPUT}/api)
file(WRITE ${OUTPUT}/files.dox "${descriptions}")
# Doxygen warns of specializations whose namespaces it has not seen.
file(WRITE ${OUTPUT}/namespaces.dox "namespace std {} namespace boost { namespace asio {} namespace system {} }\n")
set(settings "
PROJECT_NAME = raftkit
PROJECT_NUMBER = ${VERSION}
INPUT = files.dox namespaces.dox \"${root}/include\"
RECURSIVE = YES
EXCLUDE = \"${root}/include/raftkit/detail\"
EXCLUDE_SYMBOLS = detail runtime serving
STRIP_FROM_PATH = \"${root}/include\" .
STRIP_FROM_INC_PATH = \"${root}/include\"
FORCE_LOCAL_INCLUDES = YES
EXTRACT_ALL = YES
JAVADOC_AUTOBRIEF = YES
SORT_MEMBER_DOCS = NO
SUBGROUPING = NO
STRIP_CODE_COMMENTS = NO
CASE_SENSE_NAMES = YES
HTML_OUTPUT = api
GENERATE_LATEX = NO
HAVE_DOT = NO
QUIET = YES
")
function(run_doxygen more_settings)
  file(WRITE ${OUTPUT}/Doxyfile "${settings}${more_settings}\n")
  execute_process(COMMAND ${DOXYGEN} WORKING_DIRECTORY ${OUTPUT} COMMAND_ERROR_IS_FATAL ANY)
endfunction()

# On the first page, Doxygen links a name only if it is fully qualified. A first run lists the page of each name.
run_doxygen("GENERATE_HTML = NO\nGENERATE_TAGFILE = tags.xml")
file(READ ${OUTPUT}/tags.xml tags)
string(REGEX REPLACE "\n *" "" tags "${tags}")
string(REGEX MATCHALL "`[A-Za-z0-9_:]+(\\(\\))?`" mentions "${page}")
list(REMOVE_DUPLICATES mentions)
foreach(mention IN LISTS mentions)
  string(REPLACE "`" "" label ${mention})
  string(REPLACE "()" "" name ${label})
  set(owner "namespaceraftkit[^<.]*|[^<.]*_8hpp")
  if(name MATCHES "^([A-Z].*)::(.*)")
    set(owner "[^<.]*_1_1${CMAKE_MATCH_1}")
    set(name ${CMAKE_MATCH_2})
  endif()
  if(tags MATCHES "<name>raftkit::([a-z]+::)?${name}</name><filename>((class|struct)[^<.]*)")
    set(target ${CMAKE_MATCH_2}.html)
  elseif(tags MATCHES "<name>${name}</name><anchorfile>(${owner})[^<]*</anchorfile><anchor>([^<]*)")
    set(target "${CMAKE_MATCH_1}.html#${CMAKE_MATCH_2}")
  else()
    continue()
  endif()
  string(REPLACE ${mention} "<a class=\"el\" href=\"${target}\"><code>${label}</code></a>" page "${page}")
endforeach()

file(WRITE ${OUTPUT}/tasks.md "${page}")
run_doxygen("INPUT += tasks.md\nUSE_MDFILE_AS_MAINPAGE = tasks.md")

# Doxygen turns the two hyphens of an option such as --data-dir into a dash.
file(GLOB pages ${OUTPUT}/api/*.html)
foreach(path IN LISTS pages)
  file(READ ${path} html)
  string(REPLACE "&ndash;" "--" html "${html}")
  file(WRITE ${path} "${html}")
endforeach()
