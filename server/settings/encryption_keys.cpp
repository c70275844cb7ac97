#include "server/settings/encryption_keys.hpp"

#include "base/secrets.hpp"
#include "base/text_file.hpp"
#include "base/whole_file.hpp"
#include "net/drivers/login_gate.hpp"
#include "server/process/service_manager.hpp"
#include "server/process/start_wait.hpp"
#include "server/settings/key_command.hpp"
#include "storage/encryption/directory_keys.hpp"
#include "storage/error.hpp"

#include <algorithm>
#include <exception>
#include <filesystem>
#include <map>
#include <optional>
#include <sstream>
#include <stdexcept>
#include <system_error>
#include <thread>
#include <unistd.h>
#include <utility>

namespace troupe::server {

namespace {

/// Both paths exist, or the answer is false.
bool is_in_directory(const std::filesystem::path& file,
                     const std::filesystem::path& directory) {
  std::error_code error;
  const auto inner = std::filesystem::canonical(file, error);
  const auto outer = std::filesystem::canonical(directory, error);
  return !outer.empty()
         && std::mismatch(outer.begin(), outer.end(), inner.begin(),
                          inner.end())
                .first
              == outer.end();
}

bool may_others(const std::string& file, std::filesystem::perms right) {
  std::error_code error;
  const auto status = std::filesystem::status(file, error);
  return !error
         && (status.permissions() & right) != std::filesystem::perms::none;
}

key_command key_command_of(const config::storage& settings) {
  const auto& program = settings.encryption_key_command;
  std::error_code error;
  if (!std::filesystem::is_regular_file(program, error)
      || ::eaccess(program.c_str(), X_OK) != 0)
    throw std::runtime_error{"storage.encryption_key_command: " + program
                             + " is not a program that this user may run"};
  if (may_others(program, std::filesystem::perms::others_write))
    throw std::runtime_error{
      "storage.encryption_key_command: every user of this machine may change "
      + program + "; run chmod o-w on it"};
  return {program, settings.encryption_key_timeout};
}

std::runtime_error key_file_error(const std::string& message) {
  return std::runtime_error{"storage.encryption_key_file: " + message};
}

/// A line `wrapped CIPHER ID BASE64` of a key file.
struct wrapped_key {
  storage::cipher_kind cipher;
  std::string id;
  std::string bytes;
};

/// Returns nullopt for any other line.
std::optional<wrapped_key> wrapped_key_in(const std::string& line) {
  std::istringstream words{line.substr(0, line.find('#'))};
  std::string mark;
  std::string name;
  std::string id;
  std::string encoded;
  words >> mark >> name >> id >> encoded;
  const auto cipher = storage::cipher_named(name);
  auto bytes = base::from_base64(encoded, base::base64::padded);
  // An editor may have put a byte order mark before the first line.
  if (!mark.ends_with("wrapped") || !cipher || id.size() != 16
      || !base::from_hex(id) || !bytes || bytes->empty()
      || bytes->size() > key_command::input_size_max || words >> mark)
    return std::nullopt;
  return wrapped_key{*cipher, id, std::move(*bytes)};
}

std::string plain_key_line(storage::cipher_kind cipher, std::string_view key) {
  return std::string{storage::cipher_name(cipher)} + ' ' + base::to_hex(key);
}

/// Replaces each wrapped key while the other lines of a file are checked.
std::string stand_in_key_line() {
  return plain_key_line(storage::cipher_kind::aes_256_ctr,
                        std::string(32, '\0'));
}

bool is_stand_in(const storage::master_key& master) {
  return plain_key_line(master.key.cipher, master.key.bytes)
         == stand_in_key_line();
}

/// Returns the plain line.
std::string unwrap_key(const wrapped_key& key, const key_command& command) {
  auto line = plain_key_line(key.cipher, command.run("unwrap", key.bytes));
  if (const auto ring = storage::key_ring::parse(line, "");
      !ring || ring->active().id != key.id)
    throw storage::unavailable_error{
      "the key command " + command.program + " unwrap did not print the key "
      + key.id + "; it must print exactly the bytes that wrap has read"};
  return line;
}

wrapped_key wrap_key(const storage::master_key& master,
                     const key_command& command) {
  const auto& key = master.key.bytes;
  auto wrapped = command.run("wrap", key);
  for (const auto& readable :
       {key, base::to_hex(key), base::to_base64(key, base::base64::unpadded)})
    if (wrapped.find(readable) != std::string::npos)
      throw std::runtime_error{"the key command " + command.program
                               + " wrap printed the key in readable form"};
  if (wrapped.size() > key_command::input_size_max)
    throw std::runtime_error{"the key command " + command.program
                             + " wrap printed more than 4096 bytes"};
  return {master.key.cipher, master.id, std::move(wrapped)};
}

std::string wrapped_key_line(const wrapped_key& key) {
  return std::string{"wrapped "} + storage::cipher_name(key.cipher) + ' '
         + key.id + ' ' + base::to_base64(key.bytes, base::base64::padded);
}

/// Parses a key file. `unwrap` returns the plain line for a wrapped key.
template <class Unwrap>
storage::key_ring parse_unwrapped(std::string_view text,
                                  const config::storage& settings,
                                  const Unwrap& unwrap) {
  const auto& file = settings.encryption_key_file;
  std::istringstream lines{std::string{text}};
  std::string plain;
  std::size_t number = 1;
  for (std::string line; std::getline(lines, line); ++number) {
    const auto key = wrapped_key_in(line);
    if (!key && line.starts_with("wrapped"))
      throw key_file_error("the wrapped key in line " + std::to_string(number)
                           + " of " + file + " is damaged; restore the file");
    if (key && settings.encryption_key_command.empty())
      throw key_file_error(file
                           + " has wrapped keys; name the program that unwraps "
                             "them in storage.encryption_key_command");
    plain += (key ? unwrap(*key) : line) + '\n';
  }
  auto keys = storage::key_ring::parse(plain, file);
  if (!keys)
    throw key_file_error(keys.error().message);
  return std::move(*keys);
}

std::string key_file_text(const config::settings& settings) try {
  const auto& file = settings.storage.encryption_key_file;
  if (is_in_directory(file, settings.node.data_dir))
    throw key_file_error(
      file
      + " is in the data directory, so a copy of the data would have its key; "
        "move the file elsewhere, such as to /etc/troupe");
  return base::read_text_file(file, storage::key_ring::file_size_max);
} catch (const base::wrong_encoding& why) {
  throw key_file_error(std::string{"the key file "} + why.what());
} catch (const std::filesystem::filesystem_error& failure) {
  throw key_file_error("the key file " + settings.storage.encryption_key_file
                       + " cannot be read: " + failure.code().message()
                       + "; restore it, or create a key for new data with "
                         "troupe encryption create-key");
}

} // namespace

bool has_encryption_keys(const config::settings& settings) {
  return !settings.storage.encryption_key_file.empty()
         || !settings.storage.encryption_key_command.empty();
}

storage::key_ring parse_key_file(std::string_view text,
                                 const config::storage& settings) {
  std::vector<wrapped_key> wrapped;
  const auto listed =
    parse_unwrapped(text, settings, [&](const wrapped_key& key) {
      wrapped.push_back(key);
      return stand_in_key_line();
    });
  // The active key goes first, so that a store that is down is asked only once.
  std::map<std::string, std::string> lines;
  if (!wrapped.empty() && is_stand_in(listed.active()))
    lines[wrapped.back().bytes] =
      unwrap_key(wrapped.back(), key_command_of(settings));
  storage::key_ring::failures failures;
  std::exception_ptr refusal;
  auto keys = parse_unwrapped(text, settings, [&](const wrapped_key& key) {
    auto& line = lines[key.bytes];
    try {
      if (line.empty() && refusal)
        std::rethrow_exception(refusal);
      if (line.empty())
        line = unwrap_key(key, key_command_of(settings));
    } catch (const refused_key_login&) {
      failures[key.id] = refusal = std::current_exception();
    } catch (const std::runtime_error&) {
      failures[key.id] = std::current_exception();
    }
    return line;
  });
  keys.set_unavailable(std::move(failures));
  return keys;
}

std::shared_ptr<const storage::key_ring>
encryption_keys_of(const config::settings& settings) {
  if (!has_encryption_keys(settings))
    return nullptr;
  if (!settings.storage.encryption_key_file.empty())
    return std::make_shared<const storage::key_ring>(
      parse_key_file(key_file_text(settings), settings.storage));
  const auto command = key_command_of(settings.storage);
  auto keys = storage::key_ring::parse(command.run("supply"),
                                       "<output of " + command.program + '>');
  if (!keys)
    throw storage::unavailable_error{keys.error().message};
  return std::make_shared<const storage::key_ring>(std::move(*keys));
}

std::shared_ptr<const storage::key_ring>
check_encryption_keys(const config::settings& settings,
                      std::vector<std::string>& warnings) {
  const auto& file = settings.storage.encryption_key_file;
  if (may_others(file, std::filesystem::perms::others_read))
    warnings.emplace_back("every user of this machine may read the key file: "
                          "run chmod o-r on it");
  if (settings.storage.encryption_key_command.empty())
    return encryption_keys_of(settings);
  key_command_of(settings.storage);
  if (file.empty())
    return nullptr;
  const auto ring =
    parse_unwrapped(key_file_text(settings), settings.storage,
                    [](const wrapped_key&) { return stand_in_key_line(); });
  for (const auto& key : ring.all())
    if (!is_stand_in(key))
      warnings.push_back("the key " + key.id
                         + " is not wrapped: rotate it, and remove it with "
                           "troupe encryption remove-key");
  return nullptr;
}

std::shared_ptr<const storage::key_ring>
wait_for_encryption_keys(const config::settings& settings, start_wait& wait,
                         service_manager& manager) {
  using namespace std::chrono_literals;
  const std::string waiting = "waiting for the encryption keys";
  net::drivers::login_backoff refusals{1min};
  const auto report = [&](const std::string& status) {
    wait.set(status);
    // As TimeoutStartSec of the packaged unit: the data has yet to be read.
    manager.starting(status, 15min + refusals.wait());
  };
  report(waiting);
  for (auto pause = 1s;; pause = std::min(2 * pause, 10s)) {
    try {
      auto keys = encryption_keys_of(settings);
      if (!keys->unavailable().empty())
        for (const auto& used : storage::usage_of_keys(settings.node.data_dir))
          keys->throw_if_unavailable(used.first);
      report("");
      return keys;
    } catch (const refused_key_login& failure) {
      refusals.refused(std::chrono::steady_clock::now());
      report(waiting + ": the key store has refused the login, so the next "
             + "attempt is in " + std::to_string(refusals.wait().count())
             + " min; correct the credential, and restart the node: "
             + failure.what());
      std::this_thread::sleep_for(refusals.wait());
    } catch (const storage::unavailable_error& failure) {
      report(waiting + ": " + failure.what());
      std::this_thread::sleep_for(pause);
    }
  }
}

std::string new_key_file_line(storage::cipher_kind cipher,
                              const config::storage& settings) {
  auto line = storage::new_key_line(cipher);
  if (settings.encryption_key_command.empty())
    return line;
  const auto ring = storage::key_ring::parse(line, "");
  if (!ring)
    throw std::runtime_error{ring.error().message};
  return wrapped_key_line(wrap_key(ring->active(), key_command_of(settings)))
         + '\n';
}

std::string key_file_rewrapped(std::string_view text,
                               const storage::key_ring& keys,
                               const config::storage& settings) {
  const auto command = key_command_of(settings);
  std::istringstream lines{std::string{text}};
  std::string made;
  for (std::string line; std::getline(lines, line); made += line + '\n') {
    const auto old = wrapped_key_in(line);
    const auto* key = old ? keys.find(old->id) : nullptr;
    if (key == nullptr)
      continue;
    const auto wrapped = wrap_key(*key, command);
    unwrap_key(wrapped, command);
    const auto comment = line.find('#');
    line = wrapped_key_line(wrapped)
           + (comment == std::string::npos ? "" : ' ' + line.substr(comment));
  }
  return made;
}

std::string key_file_without(std::string_view text, std::string_view id) {
  std::istringstream lines{storage::without_key(text, id)};
  std::string kept;
  for (std::string line; std::getline(lines, line);)
    if (const auto key = wrapped_key_in(line); !key || key->id != id)
      kept.append(line).push_back('\n');
  return kept;
}

} // namespace troupe::server
