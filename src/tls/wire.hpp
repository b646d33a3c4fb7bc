// The interface for blocking I/O underneath a TLS connection.
#pragma once

#include <cstddef>
#include <span>

#include <boost/system/error_code.hpp>

namespace raftkit::tls {

/// Reads and writes encrypted bytes, and blocks the calling thread. Owner: that thread.
class PatientWire {
 public:
  PatientWire() = default;
  PatientWire(const PatientWire&) = delete;
  PatientWire& operator=(const PatientWire&) = delete;
  PatientWire(PatientWire&&) = delete;
  PatientWire& operator=(PatientWire&&) = delete;
  virtual ~PatientWire() = default;

  /// Both functions transfer at least one byte or set `failed`.
  virtual std::size_t read_wire(std::span<std::byte> room, boost::system::error_code& failed) = 0;
  virtual std::size_t write_wire(std::span<const std::byte> bytes,
                                 boost::system::error_code& failed) = 0;
};

}  // namespace raftkit::tls
