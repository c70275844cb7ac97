#pragma once
// The checksum of a backup's file, which is read in pieces.

#include "base/result.hpp"
#include "base/secrets.hpp"

#include <openssl/evp.h>

#include <memory>
#include <string>
#include <string_view>

namespace troupe::server {

class running_sha256 {
public:
  void add(std::string_view bytes) {
    works_ =
      works_
      && EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1;
  }

  /// Returns the checksum in hexadecimal. Nothing can be added afterwards.
  base::result<std::string> finish() {
    base::digest digest{};
    if (!works_
        || EVP_DigestFinal_ex(context_.get(), digest.data(), nullptr) != 1)
      return base::error{base::error_kind::internal,
                         "OpenSSL offers no SHA-256"};
    return base::to_hex(base::view(digest));
  }

private:
  std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context_{
    EVP_MD_CTX_new(), &EVP_MD_CTX_free};
  bool works_ =
    context_ && EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr) == 1;
};

} // namespace troupe::server
