#include "cli/import/emqx_oauth2.hpp"

#include "cli/import/emqx_values.hpp"

namespace troupe::cli {

namespace {

bool fetches_tokens_with_tls(const hocon_value& entry) {
  return is_on(entry.find("oauth2", "enable"))
         && text_or(entry.find("oauth2", "token_endpoint"), "")
              .starts_with("https://");
}

} // namespace

void adapt_oauth2(hocon_value& entry) {
  if (!is_on(entry.find("oauth2", "enable"))) {
    entry.take("oauth2");
    return;
  }
  auto& oauth2 = *entry.edit("oauth2");
  if (!fetches_tokens_with_tls(entry))
    oauth2.take("ssl");
  if (auto* tls = oauth2.edit("ssl"))
    for (const auto* key :
         {"password", "managed_certs", "verify_peer_ext_key_usage"})
      if (!is_in_use(tls->find(key)))
        tls->take(key);
}

void note_oauth2_verification(import_draft& into, const hocon_value& entry) {
  if (fetches_tokens_with_tls(entry)
      && entry.find("oauth2", "ssl", "verify") == nullptr)
    into.leave_out(place_of(*entry.find("oauth2")),
                   "this broker verifies the token service's certificate, "
                   "which EMQX does not by default: set oauth2.ssl.cacertfile "
                   "if a private CA has signed it");
}

} // namespace troupe::cli
