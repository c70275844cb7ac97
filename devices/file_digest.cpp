#include "devices/file_digest.hpp"

#include "base/secrets.hpp"

#include <openssl/err.h>
#include <openssl/evp.h>

#include <array>

namespace troupe::devices {

file_digest::file_digest(const char* algorithm)
  : context_(EVP_MD_CTX_new(), &EVP_MD_CTX_free) {
  auto* method = EVP_MD_fetch(nullptr, algorithm, nullptr);
  if (!context_ || method == nullptr
      || EVP_DigestInit_ex(context_.get(), method, nullptr) != 1) {
    context_.reset();
    ERR_clear_error();
  }
  EVP_MD_free(method); // The context has its own reference.
}

void file_digest::add(std::string_view bytes) {
  if (context_
      && EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) != 1)
    context_.reset();
}

std::string file_digest::finish() {
  std::array<unsigned char, EVP_MAX_MD_SIZE> bytes{};
  unsigned size = 0;
  if (!context_ || EVP_DigestFinal_ex(context_.get(), bytes.data(), &size) != 1)
    return {};
  return base::to_hex({reinterpret_cast<const char*>(bytes.data()), size});
}

} // namespace troupe::devices
