#include "runtime/calls.hpp"

#include <utility>

#include "raftkit/detail/text.hpp"

#include "runtime/group.hpp"
#include "sessions/encoding.hpp"

namespace raftkit::runtime {

using std::chrono::milliseconds;

// --- on the caller's thread

Result<std::optional<std::uint32_t>> Calls::check(GroupId group,
                                                  const Group* own,
                                                  const SessionRequest& request) const {
  if (own == nullptr) {
    if (auto fits = check_elsewhere(group, request); !fits) return std::move(fits).error();
    return std::optional<std::uint32_t>();
  }
  auto version = own->check(request);
  // A state machine without sessions gets the bare command.
  if (const auto* plain = std::get_if<PlainCommand>(&request);
      plain != nullptr && own->clock() == nullptr &&
      plain->command.size() <= own->max_command_bytes())
    version = own->version_of(plain->command);
  if (!version) return std::move(version).error();
  return own->has_versions() ? std::optional(*version) : std::nullopt;
}

Result<void> Calls::check_elsewhere(GroupId /*group*/, const SessionRequest& /*request*/) const {
  return Errc::stopped;
}

Result<Bytes> Calls::count(GroupId group, const Bytes& bytes) {
  constexpr std::size_t bytes_per_call = 1'024;
  if (!memory_->take(group, bytes.size() + bytes_per_call)) return Errc::overloaded;
  const std::shared_ptr<const void> owner(this, [memory = memory_, group, bytes](const void*) {
    memory->give_back(group, bytes.size() + bytes_per_call);
  });
  return Bytes::aliasing(owner, bytes.span());
}

void Calls::propose(GroupId group,
                    Bytes command,
                    const SessionClientOptions& options,
                    Done done,
                    Bundling bundling) {
  if (command.empty()) return done(Errc::invalid_argument, {});
  const auto own = engine_.find(group);
  const auto version = check(group, own.get(), PlainCommand{command});
  if (!version) return fail(done, version.error());
  if (!is_routed() && own->clock() == nullptr) {
    driver::ProposalTerms terms{{}, version->value_or(0), done.call()};
    return own->propose_on(
        std::move(terms), std::move(command), Group::completing(std::move(done)));
  }
  auto counted = count(group, command);
  if (!counted) return fail(done, counted.error());
  auto start =
      [this, group, held = *std::move(counted), version = *version, options, bundling](Done begun) {
        session_of(group, options).propose(held, version, std::move(begun), bundling);
      };
  when_open(group, options.retry_for, std::move(done), std::move(start));
}

void Calls::forward(GroupId group, SessionRequest request, milliseconds retry_for, Done done) {
  const auto own = engine_.find(group);
  if (!is_routed() && own != nullptr && own->clock() == nullptr)
    return done(own->is_witness() ? Errc::is_witness : Errc::invalid_argument, {});
  const auto version = check(group, own.get(), request);
  const auto encoded = version ? encode_session_request(request, 0) : version.error();
  const auto counted = encoded ? count(group, *encoded) : encoded;
  if (!counted) return fail(done, counted.error());
  // A late second copy of a client's opening could bring its session back, without its answers.
  const auto* const opening = std::get_if<OpenSession>(&request);
  const bool may_repeat = is_routed() && (opening == nullptr || !sessions::is_for_client(*opening));
  const milliseconds patience = may_repeat ? retry_for : milliseconds(0);
  auto start = [this, group, request = std::move(request), version, counted, patience](Done begun) {
    const auto link = link_to(group);
    SessionAttempts attempts{request, link->route->now() + patience, *version, begun.call()};
    attempt(
        link,
        std::move(attempts),
        [counted, done = std::move(begun)](error_code failed, const SessionAnswer& answer) mutable {
          if (answer.index.value == kNoSession.value) return done(Errc::invalid_argument, {});
          done(failed, {answer.index, answer.response});
        });
  };
  when_open(group, retry_for, std::move(done), std::move(start));
}

void Calls::query(GroupId group, Bytes question, milliseconds retry_for, Answer done) {
  const std::size_t limit = engine_.max_message_bytes();
  if (limit == 0 || question.size() + kEnvelopeBytes <= limit)
    return send_query(group, std::move(question), retry_for, std::move(done));
  done(Error(Errc::command_too_large,
             format_text("the question has {} bytes, and a message can have at most {}",
                         question.size(),
                         limit - std::min(limit, kEnvelopeBytes))));
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the router keeps the question
void Calls::send_query(GroupId group, Bytes question, milliseconds /*retry_for*/, Answer done) {
  const auto own = engine_.find(group);
  if (own == nullptr) return done(Errc::stopped);
  const auto caller = std::make_shared<Answer>(std::move(done));
  own->query(
      question, caller->call(), [caller](Result<Bytes> given) { (*caller)(std::move(given)); });
}

// --- on the strand

bool Calls::is_open(GroupId group) const {
  const auto own = engine_.find(group);
  return own != nullptr && own->phase() == Group::Phase::running && own->clock() != nullptr;
}

void Calls::open(GroupId /*group*/,
                 const detail::CallPtr& /*call*/,
                 milliseconds /*retry_for*/,
                 Opened then) {
  then(Errc::stopped);
}

std::shared_ptr<SessionRoute> Calls::route_to(GroupId group) {
  const auto own = engine_.find(group);
  return std::make_shared<LocalRoute>(own, own->state_machine().clock_of_sessions());
}

std::shared_ptr<SessionLink> Calls::link_to(GroupId group) {
  return std::make_shared<SessionLink>(
      SessionLink{engine_.executor(), engine_.strand(), route_to(group)});
}

/// Each attempt that is under way holds its session.
SessionCommands& Calls::session_of(GroupId group, const SessionClientOptions& options) {
  if (sessions_.size() > prune_at_) {
    std::erase_if(sessions_, [](const auto& each) {
      const auto& session = each.second;
      return session.use_count() == 1 && session->is_outdated(session->link().route->now());
    });
    prune_at_ = 2 * sessions_.size();
  }
  auto& session = sessions_[group];
  if (session == nullptr || session->link().route->is_closed())
    session = std::make_shared<SessionCommands>(link_to(group), options, SessionId{0});
  return *session;
}

}  // namespace raftkit::runtime
