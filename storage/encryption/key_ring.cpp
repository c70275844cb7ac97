#include "storage/encryption/key_ring.hpp"

#include "base/secrets.hpp"
#include "base/text_file.hpp"

#include <optional>
#include <sstream>
#include <utility>

namespace troupe::storage {

namespace {

std::string id_of_key(const cipher_key& key) {
  const auto digest = base::hmac_sha256(key.bytes, std::string{"troupe key id "}
                                                     + cipher_name(key.cipher));
  return base::to_hex(base::view(digest).substr(0, 8));
}

/// Returns nullopt for an empty line or a comment.
base::result<std::optional<master_key>>
parse_key_line(const std::string& line) {
  std::istringstream words{line.substr(0, line.find('#'))};
  std::string name;
  std::string digits;
  std::string surplus;
  if (!(words >> name))
    return std::optional<master_key>{};
  words >> digits >> surplus;
  const auto cipher = cipher_named(name);
  if (!cipher)
    return base::error{base::error_kind::invalid,
                       "a line must begin with aes-256-ctr or sm4-ctr"};
  auto bytes = base::from_hex(digits);
  if (!bytes || bytes->size() != key_size_of(*cipher) || !surplus.empty())
    return base::error{base::error_kind::invalid,
                       name + " must be followed by exactly "
                         + std::to_string(2 * key_size_of(*cipher))
                         + " hexadecimal digits"};
  const cipher_key key{*cipher, std::move(*bytes)};
  if (char probe = 0; !key_stream{key, 0}.apply(&probe, &probe, 1))
    return base::error{base::error_kind::invalid,
                       "this OpenSSL does not offer " + name};
  return std::optional{master_key{id_of_key(key), key}};
}

} // namespace

base::result<key_ring> key_ring::parse(std::string_view text,
                                       std::string file) {
  key_ring ring;
  ring.file_ = std::move(file);
  std::istringstream lines;
  try {
    lines.str(base::text_of_lines(std::string{text}));
  } catch (const base::wrong_encoding& wrong) {
    return base::error{base::error_kind::invalid,
                       "the key file " + ring.file_ + ": " + wrong.what()};
  }
  std::size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    auto parsed = parse_key_line(line);
    if (!parsed)
      return base::error{base::error_kind::invalid,
                         "the key file " + ring.file_ + " has an error in line "
                           + std::to_string(number) + ": "
                           + parsed.error().message};
    if (auto& key = *parsed) {
      std::erase_if(ring.keys_,
                    [&](const master_key& x) { return x.id == key->id; });
      ring.keys_.push_back(std::move(*key));
    }
  }
  if (ring.keys_.empty())
    return base::error{base::error_kind::invalid,
                       "the key file " + ring.file_
                         + " has no key; add one with troupe encryption "
                           "create-key"};
  return ring;
}

const master_key* key_ring::find(std::string_view id) const noexcept {
  for (const auto& key : keys_)
    if (key.id == id)
      return &key;
  return nullptr;
}

void key_ring::set_unavailable(failures keys) {
  unavailable_ = std::move(keys);
  for (const auto& key : keys_) // A file may have a key twice.
    unavailable_.erase(key.id);
}

void key_ring::throw_if_unavailable(std::string_view id) const {
  if (const auto found = unavailable_.find(id); found != unavailable_.end())
    std::rethrow_exception(found->second);
}

std::string new_key_line(cipher_kind cipher) {
  const cipher_key key{cipher, base::random_bytes(key_size_of(cipher))};
  return std::string{cipher_name(cipher)} + ' ' + base::to_hex(key.bytes)
         + " # " + id_of_key(key) + '\n';
}

std::string without_key(std::string_view text, std::string_view id) {
  std::istringstream lines{std::string{text}};
  std::string kept;
  for (std::string line; std::getline(lines, line);)
    if (const auto parsed = parse_key_line(line);
        !parsed || !*parsed || (*parsed)->id != id)
      kept.append(line).push_back('\n');
  return kept;
}

} // namespace troupe::storage
