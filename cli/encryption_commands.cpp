#include "cli/encryption_commands.hpp"

#include "base/text_file.hpp"
#include "base/whole_file.hpp"
#include "cli/data_check.hpp"
#include "cli/offline_command.hpp"
#include "server/process/data_directory.hpp"
#include "server/settings/encryption_keys.hpp"
#include "server/text/table.hpp"
#include "storage/encryption/conversion.hpp"
#include "storage/encryption/directory_keys.hpp"

#include <boost/json.hpp>

#include <chrono>
#include <cstdio>
#include <filesystem>
#include <map>
#include <set>

namespace troupe::cli {

namespace {

int refuse_command(const std::string& why, server::exit_code code) {
  std::fprintf(stderr, "troupe: %s\n", server::printable(why).c_str());
  return code;
}

int refuse_without_key_file() {
  return refuse_command("no key file is set: name it with --key-file, or in "
                        "storage.encryption_key_file",
                        server::exit_configuration);
}

/// The names of the backups in `storage.backup_dir`, by the keys that they
/// need. Plain backups are listed under the empty ID.
std::map<std::string, std::set<std::string>>
backups_by_key(const config::settings& settings) {
  std::map<std::string, std::set<std::string>> names;
  const auto root =
    std::filesystem::path{settings.node.data_dir} / settings.storage.backup_dir;
  if (!std::filesystem::exists(root))
    return names;
  for (const auto& entry : std::filesystem::directory_iterator{root})
    if (server::backup_manifest::exists(entry.path()))
      for (const auto& [id, usage] : storage::usage_of_keys(entry.path()))
        names[id].insert(entry.path().filename().string());
  return names;
}

std::string backup_list(const std::set<std::string>& names) {
  std::string list;
  for (const auto& name : names)
    list.append(list.empty() ? "" : ", ").append(server::printable(name));
  return list;
}

const char* encryption_state_of(const std::filesystem::path& directory) {
  if (is_cluster_backup(directory))
    return storage::usage_of_keys(directory).contains("") ? "plain"
                                                          : "encrypted";
  const auto state = storage::data_format::read(directory).encryption;
  if (state == storage::encryption_state::converting)
    return "converting";
  return state == storage::encryption_state::plain ? "plain" : "encrypted";
}

} // namespace

int report_key_failure(const std::exception& failure) {
  std::fprintf(stderr, "troupe: %s\n", failure.what());
  return dynamic_cast<const storage::unavailable_error*>(&failure) != nullptr
           ? server::exit_unavailable
           : server::exit_configuration;
}

int create_encryption_key(const config::storage& settings,
                          const std::string& cipher) try {
  const std::filesystem::path file{settings.encryption_key_file};
  const auto kind = storage::cipher_named(cipher);
  if (!kind)
    return refuse_command("--cipher must be aes-256-ctr or sm4-ctr",
                          server::exit_usage);
  const base::edit_lock lock{file};
  auto text = std::filesystem::exists(file)
                ? base::read_text_file(file, storage::key_ring::file_size_max)
                : std::string{};
  const bool is_first = text.empty();
  if (!is_first && !text.ends_with('\n'))
    text += '\n';
  text += server::new_key_file_line(*kind, settings);
  // A key that the key store cannot unwrap must not become the active one.
  const auto keys = server::parse_key_file(text, settings);
  base::replace_file(file, text);
  std::printf("created the key %s (%s) in %s\n%s\nKeep a copy of this file "
              "away from the data: without it, the data is lost.\n",
              keys.active().id.c_str(), cipher.c_str(), file.c_str(),
              is_first ? "Name the file in storage.encryption_key_file."
                       : "The broker uses this key from its next start. Run "
                         "troupe encryption convert to finish the rotation.");
  return server::exit_success;
} catch (const std::filesystem::filesystem_error& failure) {
  return refuse_command("the key file " + settings.encryption_key_file
                          + " cannot be written: " + failure.code().message(),
                        server::exit_unavailable);
} catch (const std::exception& failure) {
  return report_key_failure(failure);
}

int rewrap_encryption_keys(const config::storage& settings) try {
  const auto& file = settings.encryption_key_file;
  if (file.empty() || settings.encryption_key_command.empty())
    return refuse_command("only wrapped keys can be wrapped anew: set "
                          "storage.encryption_key_file and "
                          "encryption_key_command",
                          server::exit_configuration);
  const base::edit_lock lock{file};
  const auto text =
    base::read_text_file(file, storage::key_ring::file_size_max);
  const auto keys = server::parse_key_file(text, settings);
  base::replace_file(file, server::key_file_rewrapped(text, keys, settings));
  std::printf("wrapped the keys in %s anew; replace your copies of this file\n",
              file.c_str());
  for (const auto& failed : keys.unavailable())
    try {
      std::rethrow_exception(failed.second);
    } catch (const std::exception& failure) {
      refuse_command("the key " + failed.first
                       + " stays as it was. If nothing needs it, remove it "
                         "with troupe encryption remove-key: "
                       + failure.what(),
                     server::exit_unavailable);
    }
  return keys.unavailable().empty() ? server::exit_success
                                    : server::exit_unavailable;
} catch (const std::exception& failure) {
  return report_key_failure(failure);
}

int show_encryption(const config::settings& settings,
                    const storage::key_ring* keys, bool as_json) try {
  const std::filesystem::path directory{settings.node.data_dir};
  const auto* state = encryption_state_of(directory);
  auto usage = storage::usage_of_keys(directory);
  auto backups = backups_by_key(settings);
  for (const auto& [id, names] : backups)
    usage.try_emplace(id);
  if (keys != nullptr) {
    for (const auto& key : keys->all())
      usage.try_emplace(key.id);
    for (const auto& key : keys->unavailable())
      usage.try_emplace(key.first);
  }

  boost::json::array listed;
  server::table rows({"key", "cipher", "status", "files", "size", "backups"});
  for (const auto& [id, used] : usage) {
    const auto* key = keys == nullptr ? nullptr : keys->find(id);
    const char* status = id.empty() ? "plain" : "missing";
    if (keys != nullptr && keys->unavailable().contains(id))
      status = "unavailable";
    const char* cipher = "";
    if (key != nullptr) {
      cipher = storage::cipher_name(key->key.cipher);
      status = used.files == 0 && backups[id].empty() ? "unused" : "old";
      if (id == keys->active().id)
        status = "active";
    }
    auto names = boost::json::value_from(backups[id]);
    listed.push_back(boost::json::object{{"id", id},
                                         {"cipher", cipher},
                                         {"status", status},
                                         {"files", used.files},
                                         {"bytes", used.bytes},
                                         {"backups", std::move(names)}});
    rows.add({id.empty() ? "none" : id, cipher, status,
              std::to_string(used.files), server::print_bytes(used.bytes),
              backup_list(backups[id])});
  }
  if (as_json)
    std::printf("%s\n", boost::json::serialize(
                          boost::json::object{{"state", state},
                                              {"keys", std::move(listed)}})
                          .c_str());
  else
    std::printf("%s: %s\n%s", directory.c_str(), state, rows.text().c_str());
  return server::exit_success;
} catch (const std::exception& failure) {
  return report_failure(failure);
}

int convert_encryption(const config::settings& settings,
                       const std::shared_ptr<const storage::key_ring>& keys,
                       bool decrypts) try {
  if (!keys)
    return refuse_without_key_file();
  const std::filesystem::path directory{settings.node.data_dir};
  const owner_rights as{directory};
  storage::data_format::read(directory); // The lock would create a directory.
  const server::data_directory lock{directory};
  if (storage::data_format::read(directory).encryption
        != storage::encryption_state::converting
      && std::filesystem::exists(directory / "log.db"))
    const databases recovered{directory, keys};

  using clock = std::chrono::steady_clock;
  auto reported_at = clock::now();
  const auto converted = storage::convert_directory(
    directory, *keys, !decrypts, [&](std::size_t done, std::size_t total) {
      if (clock::now() - reported_at < std::chrono::seconds{10})
        return;
      reported_at = clock::now();
      std::printf("%zu of %zu files are converted\n", done, total);
      std::fflush(stdout);
    });
  if (!converted)
    return report_failure(base::error{
      converted.error().kind,
      converted.error().message
        + "; no data is lost, so fix that and run this command again"});
  if (decrypts) {
    std::printf("%s is plain; %zu files were rewritten\nRemove "
                "storage.encryption_key_file and encryption_key_command before "
                "you start the broker.\n",
                directory.c_str(), *converted);
    return server::exit_success;
  }
  std::printf("%s is encrypted with the key %s; %zu files were rewritten\n",
              directory.c_str(), keys->active().id.c_str(), *converted);
  for (const auto& [id, names] : backups_by_key(settings))
    if (id != keys->active().id)
      std::printf("These backups were not converted, and %s%s: %s\n",
                  id.empty() ? "are readable" : "need the key ", id.c_str(),
                  backup_list(names).c_str());
  return server::exit_success;
} catch (const std::exception& failure) {
  return report_failure(failure);
}

int remove_encryption_key(const config::settings& settings,
                          const storage::key_ring* keys,
                          const std::string& id) try {
  if (keys == nullptr)
    return refuse_without_key_file();
  if (keys->find(id) == nullptr && !keys->unavailable().contains(id))
    return refuse_command(keys->file()
                            + " has no key with this ID; troupe encryption "
                              "status lists the keys",
                          server::exit_failure);
  if (id == keys->active().id)
    return refuse_command("the key " + id
                            + " is the active one; add another with troupe "
                              "encryption create-key first",
                          server::exit_failure);
  const std::filesystem::path directory{settings.node.data_dir};
  storage::data_format::read(directory); // A wrong directory would use no key.
  if (const auto files = storage::usage_of_keys(directory)[id].files;
      files != 0)
    return refuse_command(
      std::to_string(files) + " files in " + directory.string()
        + " still need the key " + id
        + "; stop the broker, and run troupe encryption convert",
      server::exit_failure);
  if (const auto names = backups_by_key(settings)[id]; !names.empty())
    return refuse_command("these backups still need the key " + id + ": "
                            + backup_list(names)
                            + "; delete them, or move them elsewhere and keep "
                              "a copy of the key file",
                          server::exit_failure);
  if (settings.storage.encryption_key_file.empty()) {
    std::printf("this node no longer needs the key %s; remove it in the key "
                "store\n",
                id.c_str());
    return server::exit_success;
  }
  const base::edit_lock lock{keys->file()};
  base::replace_file(
    keys->file(),
    server::key_file_without(
      base::read_text_file(keys->file(), storage::key_ring::file_size_max),
      id));
  std::printf("removed the key %s from %s\n", id.c_str(), keys->file().c_str());
  return server::exit_success;
} catch (const std::exception& failure) {
  return report_failure(failure);
}

} // namespace troupe::cli
