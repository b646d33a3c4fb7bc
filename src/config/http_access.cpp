#include "raftkit/http_access.hpp"

#include <algorithm>
#include <ranges>

namespace raftkit {

namespace {

constexpr std::string_view kAnyOrigin = "*";

/// Adds the port that belongs to the origin's scheme, which browsers leave out.
std::string with_port(std::string_view origin) {
  std::string whole(origin);
  const std::size_t host = whole.find("://");
  if (host == std::string::npos) return whole;
  const std::size_t after_address = whole.find(']', host);  // of IPv6
  const std::size_t from = after_address == std::string::npos ? host + 3 : after_address;
  if (whole.find(':', from) == std::string::npos)
    whole += whole.starts_with("https") ? ":443" : ":80";
  return whole;
}

/// The value of --cors: "*" or comma-separated URLs.
class Origins final : public config::OptionValue {
 public:
  explicit Origins(std::vector<std::string>& origins) : origins_(origins) {}

  [[nodiscard]] std::string_view type() const override { return list_->type(); }
  [[nodiscard]] config::FileType file_type() const override { return list_->file_type(); }
  [[nodiscard]] Result<void> set(std::string_view text) override {
    list_->reset();
    std::string whole;
    for (const auto origin : std::views::split(text, ','))
      whole += (whole.empty() ? "" : ",") + with_port(std::string_view(origin));
    auto parsed = text == kAnyOrigin || text.empty() ? Result<void>() : list_->set(whole);
    origins_ = text == kAnyOrigin ? std::vector{std::string(kAnyOrigin)} : config::texts(urls_);
    return parsed;
  }
  [[nodiscard]] std::string text() const override {
    return origins_.empty() || origins_.front() != kAnyOrigin ? list_->text() : origins_.front();
  }
  void reset() override {
    list_->reset();
    origins_.clear();
  }

 private:
  std::vector<std::string>& origins_;
  std::vector<config::Url> urls_;
  std::unique_ptr<config::OptionValue> list_ = config::bind(urls_);
};

/// A list that is a comma-separated string in a configuration file too, not a YAML list.
class InOneText final : public config::OptionValue {
 public:
  explicit InOneText(std::vector<std::string>& list) : list_(config::bind_plain(list)) {}

  [[nodiscard]] std::string_view type() const override { return list_->type(); }
  [[nodiscard]] config::FileType file_type() const override { return config::FileType::string; }
  [[nodiscard]] Result<void> set(std::string_view text) override { return list_->set(text); }
  [[nodiscard]] std::string text() const override { return list_->text(); }
  void reset() override { list_->reset(); }

 private:
  std::unique_ptr<config::OptionValue> list_;
};

}  // namespace

void config::add_http_access(OptionTable& table,
                             std::vector<std::string>& origins,
                             std::vector<std::string>& hosts) {
  table.add(
      {.name = "cors",
       .group = "Security",
       .help = "Comma-separated origins (URLs) whose web pages may call this server from a "
               "browser (CORS). Requests from other pages are refused. * allows all origins."},
      std::make_unique<Origins>(origins));
  table.add({.name = "host-whitelist",
             .group = "Security",
             .help = "Comma-separated host names that HTTP requests without TLS may use in their "
                     "Host header. "
                     "This protects against DNS rebinding. * allows all names."},
            std::make_unique<InOneText>(hosts));
}

HttpAccess::HttpAccess(std::vector<std::string> hosts,
                       std::vector<std::string> origins,
                       std::vector<std::string> own_names)
    : hosts_(std::move(hosts)), origins_(std::move(origins)), own_names_(std::move(own_names)) {
  std::erase(hosts_, "");
  if (std::ranges::contains(hosts_, "*")) hosts_.clear();
}

bool HttpAccess::admits(std::string_view host) const {
  if (hosts_.empty()) return true;
  const auto address = config::split_host_port(host);
  return std::ranges::contains(hosts_, address ? std::string_view(address->host) : host);
}

std::string HttpAccess::allowed_origin(std::string_view origin) const {
  if (std::ranges::contains(origins_, "*")) return "*";
  return std::ranges::contains(origins_, with_port(origin)) ? std::string(origin) : std::string();
}

bool HttpAccess::admits_page(std::string_view origin, std::string_view host) const {
  if (origin.empty() || !allowed_origin(origin).empty()) return true;
  if (!origin.ends_with("://" + std::string(host))) return false;
  const std::string whole = with_port(origin);
  const auto own = config::split_host_port(whole.substr(whole.find("://") + 3));
  return own &&
         (config::is_ip_literal(own->host) || own->host == "localhost" ||
          std::ranges::contains(own_names_, own->host) || std::ranges::contains(hosts_, own->host));
}

std::optional<HttpAccess::Refusal> HttpAccess::refusal(std::string_view origin,
                                                       std::string_view host,
                                                       bool is_encrypted) const {
  if (!is_encrypted && !admits(host)) {
    return Refusal{421,
                   "The host name '" + std::string(host) +
                       "' is not allowed. To allow it, add it to the server's --host-whitelist.\n"};
  }
  // A browser sends some requests without asking, so it is not enough to hide the answer.
  if (admits_page(origin, host)) return std::nullopt;
  return Refusal{403,
                 "Requests from the origin '" + std::string(origin) +
                     "' are not allowed. To allow them, add that origin to the server's --cors.\n"};
}

}  // namespace raftkit
