#include "auth/backends/keyed_hash.hpp"

#include "net/openssl.hpp"

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/params.h>

#include <stdexcept>

namespace troupe::auth::backends {

keyed_hash::keyed_hash(std::string digest, std::string_view key) {
  const std::unique_ptr<EVP_MAC, net::openssl_free<EVP_MAC_free>> hmac{
    EVP_MAC_fetch(nullptr, "HMAC", nullptr)};
  if (hmac)
    prepared_.reset(EVP_MAC_CTX_new(hmac.get()), EVP_MAC_CTX_free);
  const OSSL_PARAM parameters[] = {
    OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest.data(), 0),
    OSSL_PARAM_construct_end()};
  if (!prepared_
      || EVP_MAC_init(prepared_.get(),
                      reinterpret_cast<const unsigned char*>(key.data()),
                      key.size(), parameters)
           != 1)
    throw std::runtime_error{"OpenSSL cannot prepare an HMAC with " + digest
                             + ": " + net::openssl_error()};
}

std::string keyed_hash::of(std::string_view text) const {
  const std::unique_ptr<EVP_MAC_CTX, net::openssl_free<EVP_MAC_CTX_free>> copy{
    EVP_MAC_CTX_dup(prepared_.get())};
  unsigned char result[EVP_MAX_MD_SIZE];
  std::size_t size = 0;
  if (!copy
      || EVP_MAC_update(copy.get(),
                        reinterpret_cast<const unsigned char*>(text.data()),
                        text.size())
           != 1
      || EVP_MAC_final(copy.get(), result, &size, sizeof result) != 1)
    throw std::runtime_error{"OpenSSL cannot compute an HMAC: "
                             + net::openssl_error()};
  return {reinterpret_cast<const char*>(result), size};
}

} // namespace troupe::auth::backends
