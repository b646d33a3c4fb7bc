#include "watch/response_builder.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "state_machine/reads.hpp"

namespace kvstore::watch {

using etcdserverpb::WatchResponse;

// Protobuf parses concatenated messages as one message with the fields of all. The header, the
// events and the watch_id are therefore serialized separately and concatenated.

namespace {

std::string encode(const mvcc::Event& event, bool with_previous) {
  WatchResponse part;
  mvccpb::Event& encoded = *part.add_events();
  if (event.is_deletion()) encoded.set_type(mvccpb::Event::DELETE);
  copy_to(event.now.view(), *encoded.mutable_kv());
  if (with_previous && event.previous) copy_to(event.previous->view(), *encoded.mutable_prev_kv());
  return part.SerializeAsString();
}

std::string encode_header(const etcdserverpb::ResponseHeader& header) {
  WatchResponse part;
  *part.mutable_header() = header;
  return part.SerializeAsString();
}

EncodedResponse counted(EncodedResponse text, const SharedCount& count) {
  if (count == nullptr) return text;
  *count += text->size();
  const std::string* const bytes = text.get();
  return {bytes, [text = std::move(text), count](const std::string*) { *count -= text->size(); }};
}

}  // namespace

const std::string& fragment_flag() {
  static const std::string flag = [] {
    WatchResponse part;
    part.set_fragment(true);
    return part.SerializeAsString();
  }();
  return flag;
}

EncodedEvent::EncodedEvent(const mvcc::Event& event, const Forms& forms)
    : revision_(event.revision()) {
  if (forms.without_previous) without_previous_ = encode(event, false);
  if (forms.with_previous) with_previous_ = encode(event, true);
}

ResponseBuilder::ResponseBuilder(const etcdserverpb::ResponseHeader& header,
                                 std::size_t max_message_bytes,
                                 SharedCount live_bytes)
    : header_(encode_header(header)),
      max_message_bytes_(max_message_bytes),
      live_bytes_(std::move(live_bytes)) {}

const Messages& ResponseBuilder::build(std::span<const EncodedEvent> events,
                                       std::span<const std::uint32_t> chosen,
                                       const Subscription& subscription) {
  const bool with_previous = subscription.wants_previous;
  const bool is_cut = subscription.takes_fragments;
  Built& built = last_[(with_previous ? 1U : 0U) + (is_cut ? 2U : 0U)];
  if (std::equal(chosen.begin(), chosen.end(), built.chosen.begin(), built.chosen.end())) {
    return built.messages;
  }
  built.chosen.assign(chosen.begin(), chosen.end());
  built.messages.clear();
  for (auto first = chosen.begin(); first != chosen.end();) {
    std::size_t bytes = header_.size();
    auto end = first;
    for (; end != chosen.end(); ++end) {
      const std::size_t next = events[*end].bytes(with_previous).size();
      if (is_cut && end != first && bytes + next >= max_message_bytes_) break;
      bytes += next;
    }
    auto text = std::make_shared<std::string>();
    text->reserve(bytes + fragment_flag().size());
    text->append(header_);
    for (auto each = first; each != end; ++each)
      text->append(events[*each].bytes(with_previous));
    if (end != chosen.end()) text->append(fragment_flag());
    built_bytes_ += text->size();
    built.messages.push_back(
        {counted(std::move(text), live_bytes_), static_cast<std::uint32_t>(end - first)});
    first = end;
  }
  return built.messages;
}

Message ResponseBuilder::build(LargeRevision revision, std::uint32_t events) const {
  revision.max_message_bytes = max_message_bytes_;
  return {std::make_shared<const std::string>(header_),
          events,
          std::make_shared<const LargeRevision>(std::move(revision))};
}

EncodedResponse address(const EncodedResponse& bytes, std::int64_t watch_id) {
  if (watch_id == 0) return bytes;
  WatchResponse part;
  part.set_watch_id(watch_id);
  auto text = std::make_shared<std::string>();
  text->reserve(bytes->size() + part.ByteSizeLong());
  text->append(*bytes);
  (void)part.AppendToString(text.get());  // fails only beyond 2 GiB
  return text;
}

}  // namespace kvstore::watch
