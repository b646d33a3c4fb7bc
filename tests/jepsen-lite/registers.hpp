// The register workload and its linearizability check.
#pragma once

#include <string>
#include <vector>

#include "jepsen-lite/witness.hpp"
#include "jepsen-lite/workload.hpp"

namespace raftkit::jepsen {

class Registers final : public Witness {
 public:
  /// A history that is not linearizable is written below `directory`.
  Registers(WorkloadOptions options, std::string directory);

  /// Stops at the first key that is not linearizable.
  std::vector<std::string> finish() override;
  [[nodiscard]] std::string summary() const override;
  [[nodiscard]] std::uint64_t operations() const override { return operations_; }
  /// While it runs.
  [[nodiscard]] std::string progress() const;
  [[nodiscard]] bool has_unknown_outcomes() const { return workload_.unknown_writes() > 0; }
  /// After finish(): whether most requests overlapped others. Without that a run proves little.
  [[nodiscard]] bool overlap() const { return overlap_ >= 0.5; }

 private:
  Workload workload_;
  std::string directory_;
  std::size_t keys_ = 0;
  std::size_t linearizable_ = 0;
  std::uint64_t operations_ = 0;
  double overlap_ = 0;
};

}  // namespace raftkit::jepsen
