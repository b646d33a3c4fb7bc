raftkit_layer(wire
  SOURCES codec_checks.cpp crc32c.cpp crc32c_cpu_posix.cpp decoder.cpp encoder.cpp exchange.cpp frame_parser.cpp
          frame_writer.cpp framing.cpp notices.cpp public_codec.cpp snapshot_records.cpp
  PUBLIC raftkit::base)
raftkit_private_names(snapshot_records.cpp kFormat kHeaderCrcOffset kMagic)
