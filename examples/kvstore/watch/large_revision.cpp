#include "watch/large_revision.hpp"

#include <optional>
#include <utility>

#include "state_machine/field_encoding.hpp"
#include "watch/change_cursor.hpp"
#include "watch/history_batch.hpp"
#include "watch/response_builder.hpp"

namespace kvstore::watch {

using raftkit::Result;

namespace {

/// The events of one message.
class EventList final : public Items {
 public:
  EventList(LargeRevision of, ChangeCursor::Place first, std::size_t head_bytes)
      : of_(std::move(of)), next_(std::move(first)), head_bytes_(head_bytes) {}

  Result<void> write(PieceWriter& out) override {
    const Subscription& wanted = *of_.subscription;
    ChangeCursor changes(out.view(), of_.revision, {wanted.range()}, out.meter().pace());
    ChangeCursor::Place cut;
    const auto visit = [&](const mvcc::Change& change) -> Result<void> {
      const bool is_deletion = change.kind == mvcc::Change::Kind::erase;
      if (!wanted.range().contains(change.key) ||
          !(is_deletion ? wanted.wants_deletions : wanted.wants_puts))
        return {};
      const auto event =
          find_event(out.view(), of_.oldest, of_.revision, change, wanted.wants_previous);
      if (!event) return event.error();
      if (!*event) return {};
      const std::size_t bytes = field_bytes(contents_bytes(**event));
      if (out.is_first_pass() && wanted.takes_fragments && out.size() > 0 &&
          head_bytes_ + out.size() + bytes >= of_.max_message_bytes) {
        next_fragment_ = changes.place_of(change);
      } else if (out.add(bytes, [&] { encode(**event, out); })) {
        cut = changes.place_of(change);
      }
      if (!out.wants_more() || (out.is_first_pass() && next_fragment_)) changes.stop();
      return {};
    };
    auto read = changes.read_from(of_.revision, next_, of_.surveys, visit);
    next_ = std::move(cut);
    return read;
  }

  [[nodiscard]] std::shared_ptr<Items> copy() const override {
    return std::make_shared<EventList>(*this);
  }

  /// After the first pass: where the next fragment begins, if there is one.
  [[nodiscard]] const std::optional<ChangeCursor::Place>& next_fragment() const {
    return next_fragment_;
  }

 private:
  static std::size_t contents_bytes(const mvcc::Event& event) {
    return head_bytes(event.is_deletion() ? mvccpb::Event::DELETE : mvccpb::Event::PUT) +
           encoded_size(event.now.view()) +
           (event.previous ? encoded_size(event.previous->view()) : 0);
  }

  static void encode(const mvcc::Event& event, PieceWriter& out) {
    using Fields = mvccpb::Event;
    out.write(
        FieldHeads()
            .length(etcdserverpb::WatchResponse::kEventsFieldNumber, contents_bytes(event))
            .number(Fields::kTypeFieldNumber, event.is_deletion() ? Fields::DELETE : Fields::PUT)
            .view());
    out.write_key_value(Fields::kKvFieldNumber, event.now.view());
    if (event.previous) out.write_key_value(Fields::kPrevKvFieldNumber, event.previous->view());
  }

  const LargeRevision of_;
  ChangeCursor::Place next_;
  const std::size_t head_bytes_;
  std::optional<ChangeCursor::Place> next_fragment_;
};

}  // namespace

MessageSource LargeRevision::messages(std::string head) const {
  return [of = *this, head = std::move(head), next = ChangeCursor::Place()](
             const mvcc::View& from, Meter& meter) mutable -> Result<StreamedMessage> {
    const auto events = std::make_shared<EventList>(of, next, head.size());
    StreamedMessage message;
    message.append(head);
    if (auto added = message.append(events, of.revision - 1, from, meter); !added)
      return added.error();
    // An empty message would tell the client that it has all events up to the header's revision.
    if (message.size() == head.size()) return StreamedMessage();
    message.has_successor = events->next_fragment().has_value();
    if (message.has_successor) {
      message.append(fragment_flag());
      next = *events->next_fragment();
    }
    return message;
  };
}

}  // namespace kvstore::watch
