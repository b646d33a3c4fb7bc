#include "assembly/program_record.hpp"

#include <span>

#include "raftkit/detail/text.hpp"

#include "base/no_throw.hpp"
#include "base/text/text.hpp"

namespace raftkit::assembly {

ProgramRecord::ProgramRecord(storage::Disk& disk, const config::MemberOptions& options)
    : disk_(&disk),
      data_directory_(options.data_dir),
      path_(options.data_dir + "/member/program"),
      name_(config::trim_space(options.program_name)) {}

Result<std::function<void()>> ProgramRecord::review(
    const std::function<Result<bool>()>& has_data) const {
  constexpr std::size_t most_bytes = 4096;
  const std::string text = storage::read_file(*disk_, path_, most_bytes).value_or("");
  const std::string_view recorded = config::trim_space(text);
  if (recorded == name_) return std::function<void()>();
  const auto is_used = has_data();
  if (!is_used) return is_used.error();
  if (!*is_used) {
    save();
    return std::function<void()>();
  }
  // The data are an earlier release's. A wrong program that fails at once must not claim them.
  if (recorded.empty()) return [own = *this] { own.save(); };
  return Error(
      Errc::invalid_option,
      format_text("--data-dir {0} holds the data of the program {1}, but this is {2}. Choose "
                  "another --data-dir. If it is the same program under a new name, start it "
                  "with --program-name={1}, or remove {3} to rename it for good",
                  data_directory_,
                  config::quoted(recorded),
                  config::quoted(name_),
                  path_));
}

/// A full disk must not stop the start, and the next one tries again.
void ProgramRecord::save() const {
  static_cast<void>(base::no_throw(Errc::io_error, [this] {
    const std::string text = name_ + "\n";
    return storage::write_file_atomically(*disk_, path_, std::as_bytes(std::span(text)));
  }));
}

}  // namespace raftkit::assembly
