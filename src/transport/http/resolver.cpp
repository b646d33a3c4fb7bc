#include "transport/http/resolver.hpp"

#include <array>
#include <exception>
#include <mutex>
#include <netdb.h>
#include <sys/socket.h>
#include <system_error>
#include <thread>

#include "base/thread_posix.hpp"

namespace raftkit::transport {

namespace {

Result<std::vector<std::string>> look_up_by_system(const std::string& host) {
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  if (const int failure = ::getaddrinfo(host.c_str(), nullptr, &hints, &first); failure != 0)
    return Error(Errc::peer_unreachable, ::gai_strerror(failure));
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> all(first, &::freeaddrinfo);
  std::vector<std::string> addresses;
  for (const addrinfo* at = first; at != nullptr; at = at->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    const int failure = ::getnameinfo(
        at->ai_addr, at->ai_addrlen, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
    if (failure == 0) addresses.emplace_back(text.data());
  }
  return addresses;
}

/// `look_up` may be the embedder's: what it throws, or says that is no address, is an error.
Result<Addresses> addresses_of(const std::string& host, const NameLookup& look_up) {
  const auto failed = [&](const std::string& why) {
    return Error(Errc::peer_unreachable, "cannot resolve host " + host + ": " + why);
  };
  try {
    const auto texts = look_up(host);
    if (!texts) return failed(texts.error().message());
    Addresses addresses;
    for (const std::string& text : *texts) {
      boost::system::error_code ec;
      addresses.push_back(asio::ip::make_address(text, ec));
      if (ec) return failed("\"" + text + "\" is not an IP address");
    }
    if (addresses.empty()) return failed("the lookup returned no IP address");
    return addresses;
  } catch (const std::exception& thrown) {
    return failed(std::string("exception: ") + thrown.what());
  } catch (...) {
    return failed("exception of an unknown type");
  }
}

}  // namespace

/// Where threads hand in what they have found. Outlives the resolver, and the executor's context,
/// of which nothing may be left here then.
struct Resolver::Desk {
  Desk(Resolver* the_resolver, asio::any_io_executor the_executor)
      : resolver(the_resolver), executor(std::move(the_executor)) {}

  std::mutex mutex;    // guards what follows; held while the answer is posted
  Resolver* resolver;  ///< null: closed; changed by the executor alone
  asio::any_io_executor executor;
};

Resolver::Resolver(asio::any_io_executor executor, NameLookup look_up)
    : look_up_(look_up ? std::move(look_up) : look_up_by_system),
      desk_(std::make_shared<Desk>(this, std::move(executor))) {}

void Resolver::close() {
  for (auto& [host, name] : names_)
    name.patience.reset();
  const std::lock_guard lock(desk_->mutex);
  desk_->resolver = nullptr;
  desk_->executor = {};
}

Resolver::Query Resolver::resolve(const std::string& host, OnResolved on_resolved) {
  if (names_.size() >= kMaxNames && !names_.contains(host))
    std::erase_if(names_, [](const auto& entry) { return !entry.second.is_looked_up; });
  if (names_.size() >= kMaxNames && !names_.contains(host)) {
    return answer_later(std::move(on_resolved),
                        Error(Errc::overloaded, "too many DNS lookups are in progress"));
  }
  Name& name = names_[host];
  Result<void> begun;
  if (!name.is_looked_up) begun = look_up(host);
  if (begun) name.is_looked_up = true;
  if (!name.last_found.empty() && !begun)
    return answer_later(std::move(on_resolved), name.last_found);
  if (!begun) return answer_later(std::move(on_resolved), begun.error());
  auto query = std::make_shared<const OnResolved>(std::move(on_resolved));
  std::erase_if(name.waiting, [](const auto& waiting) { return waiting.expired(); });
  name.waiting.push_back(query);
  if (!name.last_found.empty() && name.waiting.size() == 1) {
    name.patience = std::make_shared<asio::steady_timer>(desk_->executor, kPatience);
    name.patience->async_wait(
        [desk = desk_, host, timer = std::weak_ptr(name.patience)](error_code) {
          if (desk->resolver != nullptr && !timer.expired())
            desk->resolver->answer(host, Errc::timed_out);
        });
  }
  return query;
}

Result<void> Resolver::look_up(const std::string& host) {
  auto work = [desk = desk_, host, look_up = look_up_] {
    auto found = addresses_of(host, look_up);
    const std::lock_guard lock(desk->mutex);
    if (desk->resolver == nullptr) return;
    asio::post(desk->executor, [desk, host, found = std::move(found)] {
      if (desk->resolver != nullptr) desk->resolver->on_found(host, found);
    });
  };
  try {
    base::start_thread("raft-resolver", std::move(work)).detach();
  } catch (const std::system_error& error) {
    return Error(Errc::overloaded,
                 "cannot start a thread to resolve host " + host + ": " + error.what());
  }
  return {};
}

void Resolver::on_found(const std::string& host, const Result<Addresses>& found) {
  Name& name = names_[host];
  name.is_looked_up = false;
  if (found) name.last_found = *found;
  answer(host, found);
}

void Resolver::answer(const std::string& host, Result<Addresses> found) {
  Name& name = names_[host];
  name.patience.reset();
  if (!name.last_found.empty()) found = name.last_found;
  for (const auto& waiting : std::exchange(name.waiting, {})) {
    if (const Query query = waiting.lock()) (*query)(found);
  }
}

Resolver::Query Resolver::answer_later(OnResolved on_resolved, Result<Addresses> answer) {
  auto query = std::make_shared<const OnResolved>(std::move(on_resolved));
  asio::post(desk_->executor, [waiting = std::weak_ptr(query), answer = std::move(answer)] {
    if (const Query alive = waiting.lock()) (*alive)(answer);
  });
  return query;
}

}  // namespace raftkit::transport
