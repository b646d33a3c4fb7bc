// The interface of workloads that check the cluster's responses.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace raftkit::jepsen {

/// They work from their construction on.
class Witness {
 public:
  Witness() = default;
  Witness(const Witness&) = delete;
  Witness& operator=(const Witness&) = delete;
  Witness(Witness&&) = delete;
  Witness& operator=(Witness&&) = delete;
  virtual ~Witness() = default;

  /// To be called once, when the cluster is calm: ends them, and looks for what the last fault
  /// took. Returns what was wrong. Throws std::runtime_error if the cluster does not answer.
  virtual std::vector<std::string> finish() = 0;
  /// After that: what they did.
  [[nodiscard]] virtual std::string summary() const = 0;
  /// How many requests were answered, or events heard.
  [[nodiscard]] virtual std::uint64_t operations() const = 0;
};

}  // namespace raftkit::jepsen
