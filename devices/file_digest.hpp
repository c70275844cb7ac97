#pragma once
// The digest of a file that arrives in parts.

#include <memory>
#include <string>
#include <string_view>

struct evp_md_ctx_st;

namespace troupe::devices {

class file_digest {
public:
  /// @param algorithm  as OpenSSL names it: `SHA256` or `SM3`.
  explicit file_digest(const char* algorithm);

  void add(std::string_view bytes);
  /// May be called once.
  /// @returns hexadecimal digits; none if OpenSSL refuses the algorithm.
  std::string finish();

private:
  /// Null after a failure.
  std::unique_ptr<evp_md_ctx_st, void (*)(evp_md_ctx_st*)> context_;
};

} // namespace troupe::devices
