#include "net/psk_file.hpp"

#include "base/secrets.hpp"
#include "net/tls_context.hpp"

namespace troupe::net {

psk_table psk_table::parse(std::string_view text, const std::string& file) {
  constexpr std::size_t shortest_key = 16;
  psk_table made;
  std::string problems;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const auto end = text.find('\n');
    auto line = text.substr(0, end);
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
    if (line.ends_with('\r'))
      line.remove_suffix(1);
    if (line.empty() || line.front() == '#')
      continue;
    const auto wrong = [&](std::string_view what) {
      problems += (problems.empty() ? "" : "\n") + file + ':'
                  + std::to_string(number) + ": " + std::string{what};
    };
    const auto colon = line.rfind(':');
    if (colon == std::string_view::npos || colon == 0) {
      wrong("is not \"identity:key\"");
      continue;
    }
    const auto key = base::from_hex(line.substr(colon + 1));
    if (!key || key->size() < shortest_key || key->size() > longest_key)
      wrong("the key after the colon is not 16 to 64 bytes in hex, such as the "
            "output of openssl rand -hex 32");
    else if (!made.keys_
                .emplace(line.substr(0, colon),
                         psk_table::key(key->begin(), key->end()))
                .second)
      wrong("the identity appears twice");
  }
  if (!problems.empty())
    throw tls_error(problems);
  if (made.keys_.empty())
    throw tls_error(file + ": holds no key; write lines \"identity:key\"");
  return made;
}

const psk_table::key* psk_table::find(std::string_view identity) const {
  const auto found = keys_.find(identity);
  return found == keys_.end() ? nullptr : &found->second;
}

} // namespace troupe::net
