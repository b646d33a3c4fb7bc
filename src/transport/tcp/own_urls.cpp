#include "transport/tcp/own_urls.hpp"

#include "transport/url.hpp"

namespace raftkit::transport {

OwnUrls::OwnUrls(const LocalIdentity& self, bool may_be_new)
    : self_(self.node),
      configured_(self.peer_urls),
      is_moving_(may_be_new && !configured_.empty()) {}

void OwnUrls::update(const MembershipPtr& membership) {
  const Member* const member = membership == nullptr ? nullptr : membership->find(self_);
  if (member == nullptr) return;
  recorded_ = member->peer_urls;
  if (share_a_url(recorded_, configured_)) is_moving_ = false;
}

void OwnUrls::advertise(Hello& hello) const {
  // The receiver refuses a handshake with too many or too long URLs, and the membership has no
  // limit.
  const bool can_send_recorded = !recorded_.empty() && fit_a_handshake(recorded_);
  hello.are_urls_recorded = !is_moving_;
  hello.peer_urls = is_moving_ || !can_send_recorded ? configured_ : recorded_;
  hello.fallback_urls = is_moving_ ? std::vector<std::string>() : configured_;
}

}  // namespace raftkit::transport
