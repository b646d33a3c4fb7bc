#include "control/protocol.hpp"

#include <algorithm>

#include "raftkit/detail/endian.hpp"

#include "base/text/text.hpp"

namespace raftkit::control {

namespace {

constexpr std::size_t kSizeBytes = 4;

}  // namespace

std::string frame_of(const Bytes& record) {
  std::string frame;
  append_little_endian(frame, static_cast<std::uint32_t>(record.size()));
  return frame.append(record.view());
}

Result<std::optional<Bytes>> take_frame(std::string& buffer, std::size_t max_bytes) {
  if (buffer.size() < kSizeBytes) return std::optional<Bytes>();
  const std::size_t size = load_little_endian<std::uint32_t>(buffer);
  if (size > max_bytes)
    return Error(Errc::message_too_large,
                 "the message has more than " + std::to_string(max_bytes) + " bytes");
  if (buffer.size() < kSizeBytes + size) return std::optional<Bytes>();
  std::optional record = Bytes::copy_of(std::string_view(buffer).substr(kSizeBytes, size));
  buffer.erase(0, kSizeBytes + size);
  return record;
}

Result<Verb> verb_of(const Request& request) {
  const std::string name = request.words.empty() ? "" : request.words.front();
  const auto* verb = std::ranges::find(kVerbs, name, &Verb::name);
  if (verb == kVerbs.end())
    return Error(Errc::invalid_argument, "there is no command " + config::quoted(name));
  const std::string arguments(verb->arguments);
  const std::size_t listed = arguments.empty() ? 0 : config::split(arguments, ' ').size();
  const std::size_t given = request.words.size() - 1;
  if (given == listed || (given + 1 == listed && arguments.ends_with(']')) ||
      (given > listed && arguments.contains("...")))
    return *verb;
  return Error(Errc::invalid_argument,
               name + " takes " + (listed == 0 ? "no arguments" : arguments));
}

}  // namespace raftkit::control
