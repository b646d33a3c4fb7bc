// The versions of a typed machine, and the layouts that show a forgotten one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "raftkit/detail/machine_type.hpp"

namespace raftkit::typed {

/// Returns the type's name in the result of detail::signature_with().
[[nodiscard]] std::string name_in(std::string_view signature);

/// Returns the kind of a request, and the layouts of it and of its answer at `level`.
[[nodiscard]] std::string line_of(const detail::RequestType& request, std::uint32_t level);

/// Returns whether two lines are equal, apart from the last alternatives of variants.
[[nodiscard]] bool is_same_layout(std::string_view one, std::string_view other);

/// Returns the highest version that the machine, a request or a field names.
[[nodiscard]] std::uint32_t newest_version(const detail::MachineType& type);

/// Returns the record of the machine's formats. It has the version, and a line for the state, for
/// each request and for each named type. `earlier` is the record of the release before, or is
/// empty.
///
/// Errors:
/// - invalid_option: The machine has changed or added something without a later version.
[[nodiscard]] Result<std::string> record_of(const detail::MachineType& type,
                                            std::string_view earlier);

}  // namespace raftkit::typed
