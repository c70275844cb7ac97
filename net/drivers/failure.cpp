#include "net/drivers/failure.hpp"

#include "net/drivers/settings.hpp"
#include "protocol/safe_text.hpp"

#include <cctype>

namespace troupe::net::drivers {
namespace {

/// A short secret can be part of an ordinary word by chance. Masking it there
/// would garble the reason, and the rest of the word would reveal the secret.
bool is_chance_match(std::string_view reason, std::size_t at,
                     std::size_t size) {
  constexpr std::size_t longest = 5;
  const auto is_letter = [&](std::size_t index) {
    return index < reason.size()
           && std::isalpha(static_cast<unsigned char>(reason[index])) != 0;
  };
  return size <= longest
         && ((at > 0 && is_letter(at - 1)) || is_letter(at + size));
}

std::string fit_to_show(std::string reason,
                        std::span<const std::string> secrets) {
  for (const auto& secret : secrets) {
    if (secret.empty())
      continue;
    for (auto at = reason.find(secret); at != std::string::npos;
         at = reason.find(secret, at + 1)) {
      if (is_chance_match(reason, at, secret.size()))
        continue;
      reason.replace(at, secret.size(), hidden);
      at += hidden.size() - 1;
    }
  }
  reason.erase(reason.find_last_not_of(" :\r\n") + 1);
  return protocol::printable(protocol::shortened(reason, 500));
}

} // namespace

outcome attempt(const std::function<void()>& work,
                std::span<const std::string> secrets) {
  try {
    work();
    return {};
  } catch (const failure& failed) {
    return {.what = failed.kind,
            .reason = fit_to_show(failed.what(), secrets),
            .summary = fit_to_show(failed.summary, secrets)};
  } catch (const std::exception& failed) {
    return {outcome::kind::unavailable, fit_to_show(failed.what(), secrets)};
  }
}

std::string cited(std::string_view text) {
  return "'" + protocol::printable(protocol::shortened(text, 80)) + "'";
}

} // namespace troupe::net::drivers
