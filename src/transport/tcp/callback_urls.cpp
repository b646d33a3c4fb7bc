#include "transport/tcp/callback_urls.hpp"

#include "transport/url.hpp"

namespace raftkit::transport {

CallbackUrls callback_urls(const Hello& caller, const asio::ip::address& calls_from) {
  const auto address_in = [](const Url& url) {
    boost::system::error_code ec;  // a name: the address is 0.0.0.0 then
    return asio::ip::make_address(url.host == "localhost" ? "127.0.0.1" : url.host, ec);
  };
  CallbackUrls urls;
  for (const std::string& text : caller.peer_urls) {
    const auto url = parse_url(text);
    if (url && (calls_from.is_loopback() || !address_in(*url).is_loopback()))
      urls.given.push_back(text);
  }
  for (const std::string& text : caller.listen_urls) {
    const auto url = parse_url(text);
    if (url && (address_in(*url).is_unspecified() || address_in(*url) == calls_from))
      urls.guessed.push_back(to_string(Url{calls_from.to_string(), url->port, url->is_encrypted}));
  }
  return urls;
}

}  // namespace raftkit::transport
