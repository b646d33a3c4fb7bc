#include "tls/names.hpp"

#include <algorithm>
#include <optional>
#include <utility>  // before Asio: Boost 1.74 forgets it

#include <boost/asio/ip/address.hpp>
#include <openssl/x509v3.h>

#include "base/text/text.hpp"
#include "tls/handles.hpp"

namespace raftkit::tls {

namespace {

namespace ip = boost::asio::ip;

struct AlternativeNames {
  std::vector<std::string> dns;
  std::vector<ip::address> addresses;
};

/// One form for each address: without a zone, and IPv4 also if it is written as ::ffff:a.b.c.d.
ip::address normal_address(const ip::address_v6::bytes_type& bytes) {
  const ip::address_v6 address(bytes);
  if (address.is_v4_mapped()) return ip::make_address_v4(ip::v4_mapped, address);
  return address;
}

std::optional<ip::address> parse_address(const std::string& host) {
  boost::system::error_code failed;
  const ip::address address = ip::make_address(host, failed);
  if (failed) return std::nullopt;
  return address.is_v4() ? address : normal_address(address.to_v6().to_bytes());
}

template <class Bytes>
std::optional<Bytes> exact_bytes(const std::string& content) {
  Bytes bytes{};
  if (content.size() != bytes.size()) return std::nullopt;
  std::copy(content.begin(), content.end(), bytes.begin());
  return bytes;
}

AlternativeNames alternative_names_of(const X509& certificate) {
  const std::unique_ptr<GENERAL_NAMES, Free<GENERAL_NAMES_free>> all(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)));
  AlternativeNames names;
  for (int at = 0; at < sk_GENERAL_NAME_num(all.get()); ++at) {
    int type = 0;
    const void* const value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(all.get(), at), &type);
    if (type != GEN_DNS && type != GEN_IPADD) continue;
    const auto* const text = static_cast<const ASN1_STRING*>(value);
    const unsigned char* const begin = ASN1_STRING_get0_data(text);
    std::string content(begin, begin + ASN1_STRING_length(text));
    if (type == GEN_DNS) {
      names.dns.push_back(std::move(content));
    } else if (const auto v4 = exact_bytes<ip::address_v4::bytes_type>(content)) {
      names.addresses.emplace_back(ip::address_v4(*v4));
    } else if (const auto v6 = exact_bytes<ip::address_v6::bytes_type>(content)) {
      names.addresses.push_back(normal_address(*v6));
    }
  }
  return names;
}

bool is_dns_label(std::string_view label) {
  return !label.empty() && label.front() != '-' &&
         label.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") == std::string::npos;
}

/// Both are in lower case.
bool covers(std::string_view pattern, std::string_view host) {
  if (pattern == host) return !host.empty();
  if (host.ends_with('.')) host.remove_suffix(1);
  const auto labels = config::split(host, '.');
  if (!std::all_of(labels.begin(), labels.end(), is_dns_label)) return false;
  // Deviation: older versions of Go let a lone "*" cover every name without a dot.
  if (pattern.starts_with("*.")) return pattern.substr(1) == host.substr(labels.front().size());
  return pattern == host;
}

}  // namespace

bool is_ip_address(const std::string& host) {
  return parse_address(host).has_value();
}

bool is_for(const X509& certificate, const std::string& host) {
  const AlternativeNames names = alternative_names_of(certificate);
  const bool has_brackets = host.starts_with('[') && host.ends_with(']');
  if (const auto address = parse_address(has_brackets ? host.substr(1, host.size() - 2) : host))
    return std::count(names.addresses.begin(), names.addresses.end(), *address) > 0;
  return std::any_of(names.dns.begin(), names.dns.end(), [&](const std::string& pattern) {
    return covers(config::lower_case(pattern), config::lower_case(host));
  });
}

std::vector<std::string> hosts_of(const X509& certificate) {
  AlternativeNames names = alternative_names_of(certificate);
  for (const ip::address& address : names.addresses)
    names.dns.push_back(address.to_string());
  return std::move(names.dns);
}

std::string common_name_of(const X509& certificate) {
  const X509_NAME* const name = X509_get_subject_name(&certificate);
  int last = -1;
  for (int at = -1; (at = X509_NAME_get_index_by_NID(name, NID_commonName, at)) >= 0;)
    last = at;
  if (last < 0) return {};
  unsigned char* text = nullptr;
  const int size =
      ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, last)));
  if (size < 0) return {};
  std::string common_name(text, text + size);
  OPENSSL_free(text);
  return common_name;
}

std::string subject_of(const X509& certificate) {
  const BioPtr text(BIO_new(BIO_s_mem()));
  if (text == nullptr) return "?";
  X509_NAME_print_ex(text.get(), X509_get_subject_name(&certificate), 0, XN_FLAG_RFC2253);
  char* data = nullptr;
  const auto size = BIO_get_mem_data(text.get(), &data);
  return size <= 0 ? "without a name" : std::string(data, static_cast<std::size_t>(size));
}

}  // namespace raftkit::tls
