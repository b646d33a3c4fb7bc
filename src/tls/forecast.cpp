#include "tls/forecast.hpp"

#include "tls/credential_store.hpp"
#include "tls/trial.hpp"

namespace raftkit::tls {

Forecast::Forecast(TlsOptions options, std::vector<std::string> hosts) : hosts_(std::move(hosts)) {
  options.expiry_sink = nullptr;
  store_ = std::make_shared<CredentialStore>(std::move(options), null_log_sink());
}

const Forecast::Outlook& Forecast::look(WallTime now) {
  if (store_->current() != nullptr) {
    store_->refresh(now);
  } else if (const auto opened = store_->open(now); !opened) {
    return outlook_ = {.unreadable = opened.error().message()};
  }
  const Credentials& current = *store_->current();
  outlook_.unreadable = store_->failure().value_or("");
  outlook_.certificates.clear();
  for (const Validity& each : current.validities)
    outlook_.certificates.push_back({each.file, each.warns_from(), each.until});
  if (tried_ != current.rules || !outlook_.refusal.empty() ||
      std::chrono::abs(now - tried_at_) >= std::chrono::minutes(1)) {
    tried_ = current.rules;
    tried_at_ = now;
    try_peers();
  }
  return outlook_;
}

/// The trial assumes that the peers trust what this member trusts. Where they do not, it fails from
/// the start, and tells nothing. The real connections of a start then show any mistake.
void Forecast::try_peers() {
  outlook_.refusal.clear();
  for (const std::string& host : hosts_) {
    const auto tried = try_as_peer(*store_->current(), host);
    has_passed_ = has_passed_ || tried;
    if (tried) return outlook_.refusal.clear();
    if (has_passed_) outlook_.refusal = tried.error().message();
  }
}

}  // namespace raftkit::tls
