raftkit_layer(base
  COMPONENT core
  SOURCES asio_check.cpp assert.cpp bytes.cpp digest_sources.cpp envelope.cpp error.cpp event.cpp heritage.cpp membership.cpp membership_change.cpp message.cpp
          metric_names.cpp numbers.cpp protobuf_wire.cpp session_use.cpp sinks.cpp state_machine.cpp text/escapes.cpp text/format.cpp
          text/host_port.cpp text/lookalike.cpp text/percent.cpp text/text.cpp text/url.cpp utf8.cpp verdict.cpp witness_state_machine.cpp
  PUBLIC Boost::headers)
set(is_program "$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>")
set(has_declined "$<BOOL:$<TARGET_PROPERTY:RAFTKIT_SHARED_LIBSTDCXX>>")
target_link_options(raftkit_base INTERFACE "$<$<AND:${is_program},$<NOT:${has_declined}>>:${raftkit_runtime_options}>")
if(raftkit_has_own_Boost)  # Boost's own build has an include directory for each of its libraries.
  foreach(library IN ITEMS asio beast crc nowide system)
    target_link_libraries(raftkit_base PUBLIC $<BUILD_INTERFACE:$<TARGET_NAME_IF_EXISTS:Boost::${library}>>)
  endforeach()
endif()
raftkit_private_names(text/url.cpp kNone)
