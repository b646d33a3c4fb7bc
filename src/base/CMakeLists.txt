raftkit_layer(base
  COMPONENT core
  SOURCES assert.cpp bytes.cpp digest_sources.cpp error.cpp event.cpp membership.cpp membership_change.cpp message.cpp
          numbers.cpp protobuf_wire.cpp sinks.cpp state_machine.cpp text/escapes.cpp text/host_port.cpp
          text/lookalike.cpp text/percent.cpp text/text.cpp text/url.cpp utf8.cpp witness_state_machine.cpp
  PUBLIC Boost::headers)
raftkit_private_names(text/url.cpp kNone)
