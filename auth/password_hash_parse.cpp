// Hashes as text.

#include "auth/password_hash.hpp"

#include <algorithm>
#include <ranges>
#include <vector>

namespace troupe::auth {

namespace {

constexpr std::size_t text_max = 1'024;
constexpr std::size_t salt_max = 256;
constexpr std::size_t hash_min = 16;
constexpr std::size_t hash_max = 128;
constexpr std::size_t crypt6_letters = 86;
constexpr std::size_t bcrypt_letters = 53; // 22 of the salt, 31 of the hash

std::vector<std::string_view> split(std::string_view text, char at) {
  std::vector<std::string_view> parts;
  for (const auto part : std::views::split(text, at))
    parts.emplace_back(part);
  return parts;
}

bool is_crypt_text(std::string_view text) noexcept {
  return std::all_of(text.begin(), text.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
           || (c >= '.' && c <= '9'); // . / 0-9
  });
}

/// What crypt(3) takes between two `$`. The standard has any character but `$`,
/// `:` and the end of a line; the library refuses some more.
bool is_crypt_salt(std::string_view text) noexcept {
  return std::all_of(text.begin(), text.end(), [](char c) {
    return c > ' ' && c <= '~'
           && std::string_view{"$:;*!\\"}.find(c) == std::string_view::npos;
  });
}

std::string range_problem(std::string_view what, std::uint64_t least,
                          std::uint64_t most) {
  return std::string{what} + " must be from " + std::to_string(least) + " to "
         + std::to_string(most) + ": make the hash again";
}

/// Reads "m=19456" as 19456.
std::optional<std::uint32_t> parameter(std::string_view text,
                                       std::string_view name) {
  if (!text.starts_with(name))
    return std::nullopt;
  return base::to_number(text.substr(name.size()));
}

std::string argon2_problem(std::uint32_t memory_kib, std::uint32_t passes,
                           std::uint32_t lanes) {
  if (lanes < 1 || lanes > hash_cost::lanes_max)
    return range_problem("argon2id's p", 1, hash_cost::lanes_max);
  if (memory_kib < 8 * lanes || memory_kib > hash_cost::memory_kib_max)
    return range_problem("argon2id's m (KiB)", std::uint64_t{8} * lanes,
                         hash_cost::memory_kib_max);
  if (passes < 1
      || std::uint64_t{memory_kib} * passes > hash_cost::written_kib_max)
    return range_problem("argon2id's t with m=" + std::to_string(memory_kib), 1,
                         hash_cost::written_kib_max / memory_kib);
  return {};
}

} // namespace

/// Fills a password_hash from the parts between `$`.
class hash_parser {
public:
  hash_parser(std::string_view text, bool needs_salt)
    : text_(text),
      parts_(split(text, '$')),
      needs_salt_(needs_salt) {}

  base::parsed<password_hash> run() {
    if (auto problem = read(); !problem.empty())
      return std::unexpected{std::move(problem)};
    return std::move(made_);
  }

private:
  std::string read() {
    if (text_.size() > text_max)
      return "a hash of more than " + std::to_string(text_max)
             + " characters: make it again with troupe passwd add";
    if (parts_.size() < 4 || !parts_[0].empty())
      return std::string{unknown};
    const auto id = parts_[1];
    if (id == "argon2id")
      return argon2id();
    if (id == "pbkdf2-sha256")
      return pbkdf2(hash_algorithm::pbkdf2_sha256, base::base64::adapted);
    if (id == "pbkdf2-sha512")
      return pbkdf2(hash_algorithm::pbkdf2_sha512, base::base64::adapted);
    if (id == "pbkdf2-sm3")
      return pbkdf2(hash_algorithm::pbkdf2_sm3, base::base64::adapted);
    if (id == "7")
      return pbkdf2(hash_algorithm::mosquitto_pbkdf2, base::base64::padded);
    if (id == "2b" || id == "2y" || id == "2a")
      return bcrypt();
    if (id == "6")
      return parts_.size() == 4 && parts_[3].size() != crypt6_letters
               ? mosquitto_sha512()
               : sha512_crypt();
    if (id == "sha256")
      return salted(hash_algorithm::salted_sha256, 32);
    if (id == "sha512")
      return salted(hash_algorithm::salted_sha512, 64);
    if (id == "md5")
      return salted(hash_algorithm::salted_md5, 16);
    if (id == "sha1")
      return salted(hash_algorithm::salted_sha1, 20);
    if (id == "argon2i" || id == "argon2d")
      return "argon2i and argon2d are weaker and not supported: make an "
             "argon2id hash";
    return std::string{unknown};
  }

  std::string argon2id() {
    if (parts_.size() != 6)
      return "an argon2id hash is $argon2id$v=19$m=..,t=..,p=..$salt$hash";
    if (parts_[2] != "v=19")
      return "argon2id of a version other than v=19: make the hash again";
    const auto words = split(parts_[3], ',');
    if (words.size() != 3)
      return "argon2id's parameters are m=..,t=..,p=.. in this order";
    const auto m = parameter(words[0], "m=");
    const auto t = parameter(words[1], "t=");
    const auto p = parameter(words[2], "p=");
    if (!m || !t || !p)
      return "argon2id's parameters are m=..,t=..,p=.. in this order";
    if (auto x = argon2_problem(*m, *t, *p); !x.empty())
      return x;
    made_.algorithm_ = hash_algorithm::argon2id;
    made_.memory_kib_ = *m;
    made_.rounds_ = *t;
    made_.lanes_ = *p;
    return salt_and_hash(parts_[4], parts_[5], base::base64::unpadded, 8);
  }

  std::string pbkdf2(hash_algorithm with, base::base64 form) {
    if (parts_.size() != 5)
      return "a PBKDF2 hash is $" + std::string{parts_[1]}
             + "$iterations$salt$hash";
    // A hash of another length than the digest's says so: `101,l=32`.
    const auto words = split(parts_[2], ',');
    const std::uint32_t digest_size = with == hash_algorithm::pbkdf2_sha256
                                          || with == hash_algorithm::pbkdf2_sm3
                                        ? 32
                                        : 64;
    const auto length = words.size() == 2 && form == base::base64::adapted
                          ? parameter(words[1], "l=")
                          : std::nullopt;
    const auto n = base::to_number(length ? words[0] : parts_[2]);
    if (!n || *n < 1 || *n > hash_cost::iterations_max)
      return range_problem("PBKDF2's iterations", 1, hash_cost::iterations_max);
    made_.algorithm_ = with;
    made_.rounds_ = *n;
    if (auto x = salt_and_hash(parts_[3], parts_[4], form, 1); !x.empty())
      return x;
    return sized(length.value_or(digest_size));
  }

  std::string mosquitto_sha512() {
    made_.algorithm_ = hash_algorithm::mosquitto_sha512;
    if (auto x = salt_and_hash(parts_[2], parts_[3], base::base64::padded, 1);
        !x.empty())
      return x;
    return made_.hash_.size() == 64
             ? std::string{}
             : "the hash of a $6$ line has 86 characters (SHA-512-crypt) or "
               "88 (mosquitto): it was cut or changed; make it again";
  }

  std::string salted(hash_algorithm with, std::size_t size) {
    if (parts_.size() != 5 || (parts_[2] != "prefix" && parts_[2] != "suffix"))
      return "a salted hash is $" + std::string{parts_[1]}
             + "$prefix|suffix$salt$hash, salt and hash in base64";
    made_.algorithm_ = with;
    made_.salt_first_ = parts_[2] == "prefix";
    if (auto x = salt_and_hash(parts_[3], parts_[4], base::base64::padded,
                               needs_salt_ ? 1 : 0);
        !x.empty())
      return x;
    return sized(size);
  }

  /// A part of PBKDF2's output would compare equal as well.
  std::string sized(std::size_t size) const {
    return made_.hash_.size() == size
             ? std::string{}
             : "the hash does not have the size of its algorithm: it was cut "
               "or changed; make it again";
  }

  std::string bcrypt() {
    const auto cost = base::to_number(parts_[2]);
    if (parts_.size() != 4 || parts_[2].size() != 2 || !cost
        || parts_[3].size() != bcrypt_letters || !is_crypt_text(parts_[3]))
      return "a bcrypt hash is $2b$nn$ and 53 characters of ./0-9A-Za-z";
    if (*cost < 4 || *cost > hash_cost::bcrypt_log_max)
      return range_problem("bcrypt's cost", 4, hash_cost::bcrypt_log_max);
    made_.algorithm_ = hash_algorithm::bcrypt;
    made_.rounds_ = *cost;
    made_.salt_ = text_.substr(0, text_.size() - 31);
    made_.hash_ = text_.substr(text_.size() - 31);
    return {};
  }

  std::string sha512_crypt() {
    constexpr std::string_view form =
      "a SHA-512-crypt hash is $6$salt$hash or $6$rounds=n$salt$hash, its "
      "salt of 1 to 16 characters without spaces and :;*!\\, its hash of 86 of "
      "./0-9A-Za-z";
    std::uint32_t rounds = 5'000; // crypt(5): if nothing is said
    if (parts_.size() == 5) {
      const auto said = parameter(parts_[2], "rounds=");
      if (!said)
        return std::string{form};
      if (*said < 1'000 || *said > hash_cost::crypt_rounds_max)
        return range_problem("SHA-512-crypt's rounds", 1'000,
                             hash_cost::crypt_rounds_max);
      rounds = *said;
    } else if (parts_.size() != 4) {
      return std::string{form};
    }
    const auto salt = parts_[parts_.size() - 2];
    const auto hash = parts_.back();
    if (salt.empty() || salt.size() > 16 || !is_crypt_salt(salt)
        || hash.size() != crypt6_letters || !is_crypt_text(hash))
      return std::string{form};
    made_.algorithm_ = hash_algorithm::sha512_crypt;
    made_.rounds_ = rounds;
    made_.salt_ = text_.substr(0, text_.size() - crypt6_letters);
    made_.hash_ = hash;
    return {};
  }

  std::string salt_and_hash(std::string_view salt, std::string_view hash,
                            base::base64 form, std::size_t salt_min) {
    auto salt_bytes = base::from_base64(salt, form);
    auto hash_bytes = base::from_base64(hash, form);
    if (!salt_bytes || !hash_bytes)
      return std::string{salt_bytes ? "the hash" : "the salt"}
             + " is not valid Base64 for this format: it was cut or changed; "
               "make the hash again";
    if (salt_bytes->size() < salt_min || salt_bytes->size() > salt_max)
      return range_problem("the salt's bytes", salt_min, salt_max);
    if (hash_bytes->size() < hash_min || hash_bytes->size() > hash_max)
      return range_problem("the hash's bytes", hash_min, hash_max);
    made_.salt_ = std::move(*salt_bytes);
    made_.hash_ = std::move(*hash_bytes);
    return {};
  }

  static constexpr std::string_view unknown =
    "this is not a known hash format ($argon2id$, $pbkdf2-sha512$, "
    "$pbkdf2-sha256$, $pbkdf2-sm3$, $2b$, $6$, $7$, $sha256$, $sha512$): make "
    "one with troupe passwd add";

  std::string_view text_;
  std::vector<std::string_view> parts_;
  bool needs_salt_;
  password_hash made_;
};

base::parsed<password_hash> password_hash::parse(std::string_view text) {
  return hash_parser{text, true}.run();
}

base::parsed<password_hash> password_hash::parse_stored(std::string_view text) {
  return hash_parser{text, false}.run();
}

std::string problem_of(const hash_cost& cost) {
  if (auto x = argon2_problem(cost.memory_kib, cost.passes, cost.lanes);
      !x.empty())
    return x;
  if (cost.iterations < 1'000 || cost.iterations > hash_cost::iterations_max)
    return range_problem("PBKDF2's iterations", 1'000,
                         hash_cost::iterations_max);
  if (cost.bcrypt_log < 4 || cost.bcrypt_log > hash_cost::bcrypt_log_max)
    return range_problem("bcrypt's cost", 4, hash_cost::bcrypt_log_max);
  if (cost.crypt_rounds < 1'000
      || cost.crypt_rounds > hash_cost::crypt_rounds_max)
    return range_problem("SHA-512-crypt's rounds", 1'000,
                         hash_cost::crypt_rounds_max);
  return {};
}

std::string_view to_string(hash_algorithm x) noexcept {
  switch (x) {
  case hash_algorithm::argon2id:
    return "argon2id";
  case hash_algorithm::pbkdf2_sha256:
    return "pbkdf2-sha256";
  case hash_algorithm::pbkdf2_sha512:
    return "pbkdf2-sha512";
  case hash_algorithm::pbkdf2_sm3:
    return "pbkdf2-sm3";
  case hash_algorithm::bcrypt:
    return "bcrypt";
  case hash_algorithm::sha512_crypt:
    return "sha512-crypt";
  case hash_algorithm::mosquitto_pbkdf2:
    return "mosquitto-pbkdf2";
  case hash_algorithm::mosquitto_sha512:
    return "mosquitto-sha512";
  case hash_algorithm::salted_sha256:
    return "salted-sha256";
  case hash_algorithm::salted_sha512:
    return "salted-sha512";
  case hash_algorithm::salted_md5:
    return "salted-md5";
  case hash_algorithm::salted_sha1:
    return "salted-sha1";
  }
  return "unknown";
}

std::string password_hash::text() const {
  const auto joined = [&](std::string_view head, base::base64 form) {
    return std::string{head} + "$" + base::to_base64(salt_, form) + "$"
           + base::to_base64(hash_, form);
  };
  const auto rounds = std::to_string(rounds_);
  const std::string name{to_string(algorithm_)};
  const auto pbkdf2_text = [&](std::size_t digest_size) {
    return joined("$" + name + "$" + rounds
                    + (hash_.size() == digest_size
                         ? ""
                         : ",l=" + std::to_string(hash_.size())),
                  base::base64::adapted);
  };
  switch (algorithm_) {
  case hash_algorithm::argon2id:
    return joined("$argon2id$v=19$" + cost_text(), base::base64::unpadded);
  case hash_algorithm::pbkdf2_sha256:
  case hash_algorithm::pbkdf2_sm3:
    return pbkdf2_text(32);
  case hash_algorithm::pbkdf2_sha512:
    return pbkdf2_text(64);
  case hash_algorithm::mosquitto_pbkdf2:
    return joined("$7$" + rounds, base::base64::padded);
  case hash_algorithm::mosquitto_sha512:
    return joined("$6", base::base64::padded);
  case hash_algorithm::salted_sha256:
  case hash_algorithm::salted_sha512:
  case hash_algorithm::salted_md5:
  case hash_algorithm::salted_sha1: // "salted-sha1" is written as $sha1$.
    return joined("$" + name.substr(7) + (salt_first_ ? "$prefix" : "$suffix"),
                  base::base64::padded);
  case hash_algorithm::bcrypt:
  case hash_algorithm::sha512_crypt:
    break;
  }
  return salt_ + hash_;
}

std::string password_hash::cost_text() const {
  switch (algorithm_) {
  case hash_algorithm::argon2id:
    return "m=" + std::to_string(memory_kib_) + ",t=" + std::to_string(rounds_)
           + ",p=" + std::to_string(lanes_);
  case hash_algorithm::bcrypt:
    return "cost=" + std::to_string(rounds_);
  case hash_algorithm::sha512_crypt:
    return "rounds=" + std::to_string(rounds_);
  default:
    return is_quick() ? "one round" : "iterations=" + std::to_string(rounds_);
  }
}

bool password_hash::costs_as(const password_hash& other) const noexcept {
  return algorithm_ == other.algorithm_ && rounds_ == other.rounds_
         && memory_kib_ == other.memory_kib_ && lanes_ == other.lanes_;
}

} // namespace troupe::auth
