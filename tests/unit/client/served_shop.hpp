// Members of the shop with client ports.
#pragma once

#include "support/reserved_urls.hpp"
#include "support/typed_shop.hpp"
#include "unit/typed/typed_hosts.hpp"

namespace raftkit::test::shop {

using Shop = InMemory<1>;

class ServedShop {
 public:
  /// Unless `change_member` is given, it waits for the level 1.
  explicit ServedShop(std::size_t members = 1,
                      const std::function<void(ClientPortOptions&)>& change_port = {},
                      const std::function<void(LaunchOptions&)>& change_member = {})
      : places_(members), ports_(members) {
    for (std::size_t each = 0; each < members; ++each) {
      LaunchOptions options = places_.member(each);
      options.clients = {.listen_urls = *config::parse_url_list(url(each))};
      if (change_port) change_port(*options.clients);
      if (change_member) change_member(options);
      hosts.at(each).emplace(must(Service::start<Shop>(options)));
    }
    change_member ? await_level(*hosts[0], Marks{}) : await_level(*hosts[0], Level{});
  }

  [[nodiscard]] const std::string& url(std::size_t member) const {
    return ports_.urls().at(member);
  }
  [[nodiscard]] Client<Shop> connected() const { return must(connect<Shop>(url(0))); }
  [[nodiscard]] Client<Shop> inside() const { return hosts[0]->in_group({}); }

 private:
  TypedHosts places_;
  ReservedUrls ports_;

 public:
  std::array<std::optional<TypedService<Shop>>, 3> hosts;
};

}  // namespace raftkit::test::shop
