raftkit_layer(logging
  SOURCES file_writer.cpp format.cpp output.cpp settings.cpp spdlog_sink.cpp write_without_signal_posix.cpp
  PUBLIC raftkit::base
  PRIVATE RaftkitDependency::spdlog Threads::Threads)
