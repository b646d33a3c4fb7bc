// What lies below the encryption for a thread that may wait.
#pragma once

#include <cstddef>
#include <span>

#include <boost/system/error_code.hpp>

namespace raftkit::tls {

/// Moves bytes while the caller waits. Owner: the thread that waits.
class PatientWire {
 public:
  PatientWire() = default;
  PatientWire(const PatientWire&) = delete;
  PatientWire& operator=(const PatientWire&) = delete;
  PatientWire(PatientWire&&) = delete;
  PatientWire& operator=(PatientWire&&) = delete;
  virtual ~PatientWire() = default;

  /// At least one byte, or an error.
  virtual std::size_t read_wire(std::span<std::byte> room, boost::system::error_code& failed) = 0;
  virtual std::size_t write_wire(std::span<const std::byte> bytes,
                                 boost::system::error_code& failed) = 0;
};

}  // namespace raftkit::tls
