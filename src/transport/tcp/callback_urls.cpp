#include "transport/tcp/callback_urls.hpp"

#include "transport/url.hpp"

namespace raftkit::transport {

CallbackUrls callback_urls(const Hello& caller, const asio::ip::address& calls_from) {
  const auto address_in = [](const Url& url) {
    boost::system::error_code ec;  // a name: the address is 0.0.0.0 then
    return asio::ip::make_address(url.host == "localhost" ? "127.0.0.1" : url.host, ec);
  };
  CallbackUrls urls;
  urls.is_move = !caller.are_urls_recorded;
  for (const std::string& text : urls.is_move ? caller.peer_urls : caller.fallback_urls) {
    const auto url = parse_url(text);
    if (url && (calls_from.is_loopback() || !address_in(*url).is_loopback()))
      urls.given.push_back(text);
  }
  return urls;
}

}  // namespace raftkit::transport
