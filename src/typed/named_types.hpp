// The part of a machine's record that knows types by their names: the layouts of the rows, and the
// order of fields and of enumerators.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "raftkit/detail/machine_type.hpp"

namespace raftkit::typed {

/// The lines of a record, by their first word.
using Lines = std::map<std::string, std::string>;

/// The machine's version, compared with that of the record.
enum class Release : std::uint8_t { same_or_later, older };

/// Compares the program's types with the lines of the release before, and renews those lines. Their
/// first words have a colon. The line of a type that is gone stays, because rows may still have it.
///
/// Errors:
/// - invalid_option: A row has other fields, or a field or an enumerator has another place.
[[nodiscard]] Result<void> record_named_types(const detail::MachineType& type,
                                              Lines& lines,
                                              Release release);

}  // namespace raftkit::typed
