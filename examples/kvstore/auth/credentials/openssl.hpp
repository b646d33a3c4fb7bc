// Smart pointers and casts for calling OpenSSL.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <openssl/evp.h>

namespace kvstore::auth {

template <auto Free>
struct OpensslDeleter {
  template <class T>
  void operator()(T* object) const {
    Free(object);
  }
};

template <class T, auto Free>
using OpensslPtr = std::unique_ptr<T, OpensslDeleter<Free>>;
using KeyPtr = OpensslPtr<EVP_PKEY, EVP_PKEY_free>;

/// Never returns null, which some functions of OpenSSL treat differently from an empty input.
[[nodiscard]] inline const unsigned char* input_bytes(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.empty() ? "" : text.data());
}

[[nodiscard]] inline unsigned char* output_bytes(std::string& buffer) {
  return reinterpret_cast<unsigned char*>(buffer.data());
}

}  // namespace kvstore::auth
