// The ordered keys and values in which a typed machine's database and timers are stored.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raftkit/typed_context.hpp"

#include "base/interface.hpp"

namespace raftkit::typed {

using RowList = std::vector<std::pair<std::string, std::string>>;

/// Reads see the earlier writes. Owner: one call of the state machine.
class Rows : public base::Interface {
 public:
  [[nodiscard]] virtual std::optional<std::string> get(std::string_view key) const = 0;
  [[nodiscard]] virtual RowList scan(const ScanRange& range) const = 0;
  virtual void put(std::string_view key, std::string_view value) = 0;
  virtual void erase(std::string_view key) = 0;

 protected:
  /// Returns the least key that the range can have.
  [[nodiscard]] static std::string first_of(const ScanRange& range) {
    return range.after && *range.after >= range.prefix ? std::string(*range.after) + '\0'
                                                       : std::string(range.prefix);
  }
};

}  // namespace raftkit::typed
