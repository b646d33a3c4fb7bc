#include "client/gateway.hpp"

#include <algorithm>
#include <array>
#include <atomic>

#include <openssl/sha.h>

#include "raftkit/detail/endian.hpp"
#include "raftkit/detail/text.hpp"
#include "raftkit/host_types.hpp"
#include "raftkit/retry.hpp"

#include "base/no_throw.hpp"
#include "base/utf8.hpp"
#include "typed/formats.hpp"
#include "typed/runner.hpp"

namespace raftkit::client {

using detail::RequestKind;

namespace {

/// A client knows only its secret. With another name, no secret that can be found gives this ID.
SessionId session_of(std::string_view name, std::uint64_t secret) {
  const std::string text = big_endian(secret).append(name);
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  return SessionId{sessions::kFirstDrawnId +
                   load_big_endian<std::uint64_t>(digest) % sessions::kFirstDrawnId};
}

/// An empty call takes two bytes, and far more once it is decoded.
Result<Calls> decode_calls(std::string_view body) {
  constexpr std::uint32_t calls_field = 2;
  constexpr std::uint32_t requests_field = 3;
  std::size_t calls = 0;
  for (base::ProtoReader outer(body); const auto field = outer.next();) {
    if (*field != calls_field) continue;
    std::size_t requests = 0;
    for (base::ProtoReader inner(outer.text()); const auto part = inner.next();)
      requests += *part == requests_field ? 1U : 0U;
    if (++calls > kMostCalls || requests > kMostRequests)
      return Error(Errc::malformed,
                   format_text("a body has at most {} calls, and a call at most {} requests",
                               kMostCalls,
                               kMostRequests));
  }
  Calls decoded;
  if (!base::records::read_record(body, decoded))
    return Error(Errc::malformed, "the body is no message Calls of client.proto");
  return decoded;
}

/// Protobuf refuses a string that is not UTF-8, and the program's messages may quote anything.
void set_error(Answer& answer, const Error& error) {
  const bool is_ours = error.code().category() == error_category();
  answer.error = is_ours ? static_cast<Errc>(error.code().value()) : Errc::no_leader;
  answer.message = base::valid_utf8(error.message());
  // The last two concern only this host.
  answer.may_retry = may_retry(answer.error, Idempotent::yes) ||
                     answer.error == Errc::invalid_option || answer.error == Errc::cluster_mismatch;
}

}  // namespace

/// The last answer ends it. Each call writes only its own answer.
struct Gateway::Batch {
  void count_answer() {
    if (--unanswered == 0) done(std::move(all));
  }
  void fail(std::size_t place, const Error& error) {
    set_error(all.answers[place], error);
    count_answer();
  }
  /// The result of a single call does not wait, and counts as the response.
  [[nodiscard]] bool has_room_for(const Bytes& result) {
    if (all.answers.size() == 1) return true;
    return bytes.fetch_add(result.size()) < kEnoughResponseBytes && sender.hold(result.size());
  }

  void end_query(std::size_t place, const Result<Bytes>& seen) {
    if (!seen) return fail(place, seen.error());
    if (!has_room_for(*seen))
      return fail(place,
                  Error(Errc::overloaded, "the response is full; send fewer queries at once"));
    all.answers[place].results.emplace_back(seen->view());
    count_answer();
  }
  void end_proposal(std::size_t place, Result<ProposeResult> outcome) {
    Answer& own = all.answers[place];
    if (!outcome) own.session = 0;
    if (!outcome) return fail(place, outcome.error());
    if (own.session == 0 && !has_room_for(outcome->result))
      return fail(place, Error(Errc::commit_unknown, "the response is full; send the call again"));
    if (own.session == 0) own.index = outcome->index;
    while (!outcome->result.empty()) {
      const auto next = base::take_answer(outcome->result);
      if (!next) return fail(place, next.error());
      own.results.emplace_back(next->view());
    }
    count_answer();
  }

  Sender sender;
  Answers all;
  std::function<void(Answers)> done;
  std::atomic<std::size_t> unanswered = 0;
  std::atomic<std::size_t> bytes = 0;  // of the results
};

Gateway::Gateway(std::unique_ptr<Backend> backend,
                 const detail::MachineType& type,
                 std::size_t max_command_bytes,
                 Admit admit)
    : backend_(std::move(backend)),
      type_(type),
      newest_(typed::newest_version(type)),
      max_command_bytes_(max_command_bytes),
      admit_(std::move(admit)) {
  for (const detail::Handler& handler : type.handlers) {
    const detail::RequestType& request = *handler.type;
    if (request.kind != RequestKind::timer)
      layouts_[request.number] = typed::line_of(request, request.since);
  }
}

Result<void> Gateway::serve(std::string_view body,
                            Sender sender,
                            std::function<void(Answers)> done) {
  const auto calls = decode_calls(body);
  if (!calls) return calls.error();
  const auto batch = std::make_shared<Batch>(
      std::move(sender),
      Answers{backend_->cluster(), std::vector<Answer>(calls->calls.size())},
      std::move(done),
      calls->calls.size() + 1);
  const bool is_meant = calls->cluster == ClusterId{0} || calls->cluster == batch->all.cluster;
  if (is_meant && calls->wants_hosts) {
    const auto groups = backend_->key_groups().value_or(detail::KeyGroups{{}, 0});
    batch->all.hosts = backend_->client_urls();
    batch->all.first_group = groups.first;
    batch->all.groups = groups.count;
    batch->all.max_command_bytes = max_command_bytes_;
    batch->all.layouts = layouts_;
  }
  for (std::size_t place = 0; place < calls->calls.size(); ++place)
    is_meant ? begin(calls->calls[place], batch, place)
             : batch->fail(place, Errc::cluster_mismatch);
  batch->count_answer();
  return {};
}

/// Other bytes for the same value could stop a replica, as a field does that is empty and new. So
/// only what this host's codec writes goes into the log.
Result<base::Item> Gateway::rewrite(const Request& request,
                                    const Call& call,
                                    detail::Rewritten& again,
                                    std::optional<GroupId>& group) const {
  if (request.version > newest_)
    return Error(
        Errc::level_too_low,
        format_text(
            "the request has the version {}, and this host only {}", request.version, newest_));
  const RequestKind kind =
      call.kind == Call::Kind::command ? RequestKind::command : RequestKind::query;
  const detail::Handler* const handler = typed::find_handler(type_, request.number);
  if (handler == nullptr || handler->type->kind != kind)
    return Error(Errc::invalid_argument,
                 format_text("the machine has no {} with the number {}{}",
                             kind == RequestKind::query ? "query" : "command",
                             request.number,
                             handler == nullptr ? "" : "; that is another kind of request"));
  const detail::RequestType& type = *handler->type;
  const auto key =
      base::no_throw(Errc::invalid_argument, [&] { return type.check(request.body, &again); });
  if (!key) return detail::invalid_request(type, key.error().message());
  const auto own =
      detail::Channel::group_for(type, *key, group, [this] { return backend_->key_groups(); });
  if (!own) return own.error();
  if (group.value_or(*own) != *own)
    return detail::invalid_request(
        type, format_text("its key is in group {}, and not in {}", own->value, group->value));
  group = *own;
  const std::uint32_t reader_version =
      kind == RequestKind::query ? call.reader_version.value_or(newest_) : 0;
  return base::Item{
      request.number, std::max(type.since, again.version), reader_version, again.body};
}

Result<Gateway::Sealed> Gateway::seal(const Call& call, std::string_view name) const {
  if (call.group == kHostListGroup) return Error(Errc::not_found, "the cluster has no such group");
  if (call.kind == Call::Kind::open && call.group && call.requests.empty())
    return Sealed{*call.group};
  const bool is_read = call.kind == Call::Kind::query || call.kind == Call::Kind::watch;
  if (is_read ? call.requests.size() != 1
              : call.kind != Call::Kind::command || call.requests.empty())
    return Error(Errc::invalid_argument,
                 "OPEN needs a group, a COMMAND its requests, and a QUERY or a WATCH one request");
  std::optional<GroupId> group = call.group;
  std::vector<detail::Rewritten> bodies(call.requests.size());
  std::vector<base::Item> items;
  for (const Request& request : call.requests) {
    const auto item = rewrite(request, call, bodies[items.size()], group);
    if (!item) return item.error();
    items.push_back(*item);
    if (!admit_) continue;
    const ClientCall seen(
        name, *group, *typed::find_handler(type_, request.number)->type, item->body);
    if (const auto admitted = base::no_throw(Errc::permission_denied, [&] { return admit_(seen); });
        !admitted)
      return Error(Errc::permission_denied, admitted.error().message());
  }
  return Sealed{*group, base::envelope_of(items)};
}

void Gateway::begin(const Call& call, const std::shared_ptr<Batch>& batch, std::size_t place) {
  const std::string& name = batch->sender.name;
  auto sealed = seal(call, name);
  if (!sealed) return batch->fail(place, sealed.error());
  const GroupId group = sealed->group;
  Answer& answer = batch->all.answers[place];
  answer.group = group;
  answer.leader = leader_of(group);
  const auto timeout = call.timeout_ms == 0
                           ? kUsualTimeout
                           : std::min(std::chrono::milliseconds(call.timeout_ms), kLongestCall);

  if (call.kind == Call::Kind::query || call.kind == Call::Kind::watch) {
    const auto known = call.kind == Call::Kind::watch ? std::optional(call.known) : std::nullopt;
    return backend_->query(
        group, sealed->envelope, known, timeout, std::bind_front(&Batch::end_query, batch, place));
  }
  const std::uint64_t first_unanswered =
      call.first_unanswered == 0 ? call.sequence : call.first_unanswered;
  SessionRequest request;
  if (call.kind == Call::Kind::open) {
    if (!may_open(batch->sender, group))
      return batch->fail(place,
                         Error(Errc::overloaded,
                               "this client opens sessions too fast; use each for many commands"));
    answer.session = backend_->draw_secret() >> 1 | 1U;
    request = OpenSession{kClientSession, session_of(name, answer.session)};
  } else if (call.session == 0) {
    return batch->fail(place,
                       Error(Errc::session_expired, "a command needs a session of its group"));
  } else if (call.sequence == 0) {
    return batch->fail(
        place, Error(Errc::invalid_argument, "a command needs a sequence, which starts at 1"));
  } else {
    request = SessionCommand{
        session_of(name, call.session), call.sequence, first_unanswered, sealed->envelope};
  }
  backend_->forward(
      group, std::move(request), timeout, std::bind_front(&Batch::end_proposal, batch, place));
}

/// An unused session ends after a minute, so one client cannot fill a group's table with those.
bool Gateway::may_open(const Sender& sender, GroupId group) {
  const std::chrono::nanoseconds now = backend_->now();
  if (now >= next_sweep_) {
    std::erase_if(openings_, [now](const auto& each) { return each.second <= now; });
    next_sweep_ = now + std::chrono::seconds(1);
  }
  std::chrono::nanoseconds& paid_at = openings_[{sender.name, sender.address, group}];
  if (paid_at - now >= kTimePerOpening * kMostOpeningsAtOnce) return false;
  paid_at = std::max(paid_at, now) + kTimePerOpening;
  return true;
}

/// No call waits for the search, and a client that names made-up groups cannot fill the memory.
std::string Gateway::leader_of(GroupId group) {
  constexpr std::size_t most_groups = 200'000;
  std::unique_lock lock(mutex_);
  if (leaders_.size() > most_groups) leaders_.clear();
  Leader& leader = leaders_[group];
  std::string url = leader.url;
  if (backend_->now() < leader.fresh_until) return url;
  leader.fresh_until = backend_->now() + std::chrono::seconds(1);
  lock.unlock();
  backend_->locate(group, [weak = weak_from_this(), group](std::string found) {
    const auto self = weak.lock();
    if (self == nullptr) return;
    const std::lock_guard again(self->mutex_);
    self->leaders_[group].url = std::move(found);
  });
  return url;
}

}  // namespace raftkit::client
