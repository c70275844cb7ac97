#include "server/backup/s3_backup.hpp"

#include "base/whole_file.hpp"
#include "server/backup/backup_manifest.hpp"
#include "server/backup/running_sha256.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"
#include "storage/encryption/directory_keys.hpp"
#include "storage/encryption/key_ring.hpp"
#include "storage/encryption/stream_file.hpp"

#include <algorithm>
#include <exception>
#include <fstream>
#include <functional>
#include <stdexcept>
#include <utility>
#include <vector>

namespace troupe::server {

namespace {

using net::drivers::s3_client;

constexpr std::uint64_t s3_part_bytes = std::uint64_t{64} << 20;
constexpr std::uint64_t s3_parts_max = 10'000;
/// MinIO lists unfinished uploads only by their exact key. During an upload in
/// parts, an object with this suffix therefore tells that key to other nodes.
constexpr std::string_view upload_note_suffix = ".uploading";

/// Whether the path stays below the directory in which it begins.
bool is_path_below(const std::string& path) {
  const auto enclosed = '/' + path + '/';
  return enclosed.find("//") == std::string::npos
         && enclosed.find("/./") == std::string::npos
         && enclosed.find("/../") == std::string::npos
         && enclosed.find('\0') == std::string::npos;
}

/// Reads a file in the parts of its upload, and hashes them.
class part_reader {
public:
  explicit part_reader(const std::filesystem::path& path)
    : path_(path),
      in_(path, std::ios::binary),
      bytes_(std::filesystem::file_size(path)),
      left_(bytes_),
      part_bytes_(std::max(s3_part_bytes, bytes_ / s3_parts_max + 1)) {}

  bool has_one_part() const noexcept { return bytes_ <= part_bytes_; }
  bool is_at_end() const noexcept { return left_ == 0; }

  /// @throws std::runtime_error
  std::string next() {
    std::string part(std::min(left_, part_bytes_), '\0');
    if (!in_.read(part.data(), static_cast<std::streamsize>(part.size())))
      throw std::runtime_error{path_.string() + " cannot be read"};
    left_ -= part.size();
    hash_.add(part);
    return part;
  }

  base::result<backup_manifest::file> finish() {
    const auto sha256 = hash_.finish();
    if (!sha256)
      return sha256.error();
    return backup_manifest::file{bytes_, *sha256};
  }

private:
  std::filesystem::path path_;
  std::ifstream in_;
  std::uint64_t bytes_;
  std::uint64_t left_;
  std::uint64_t part_bytes_;
  running_sha256 hash_;
};

base::result<void> upload_parts(s3_client& client, part_reader& file,
                                const std::string& key,
                                std::atomic<std::uint64_t>& uploaded) {
  if (file.has_one_part()) {
    auto content = file.next();
    const auto size = content.size();
    auto stored = client.put(key, std::move(content));
    if (stored)
      uploaded += size;
    return stored;
  }
  const auto note = key + std::string{upload_note_suffix};
  if (auto noted = client.put(note, "\n"); !noted)
    return noted;
  const auto upload = client.begin_upload(key);
  if (!upload)
    return upload.error();
  std::vector<std::string> etags;
  while (!file.is_at_end()) {
    auto part = file.next();
    const auto size = part.size();
    const auto etag =
      client.put_part(key, *upload, etags.size() + 1, std::move(part));
    if (!etag)
      return etag.error();
    etags.push_back(*etag);
    uploaded += size;
  }
  auto finished = client.finish_upload(key, *upload, etags);
  // A repeated request may have begun a second upload. Whatever stays is
  // deleted with the backup.
  if (finished && client.abort_uploads(key))
    static_cast<void>(client.remove(note));
  return finished;
}

base::error damaged_object(const s3_client& client, const std::string& key,
                           const std::string& how) {
  return {base::error_kind::invalid,
          "the backup is damaged: " + client.address_of(key) + ' ' + how
            + "; restore another backup"};
}

base::result<backup_manifest>
download_manifest(s3_client& client, const std::string& prefix,
                  const std::filesystem::path& directory) {
  const auto key = prefix + backup_manifest::file_name;
  const auto text = client.get(key, 0, s3_client::get_max);
  if (!text)
    return text.error();
  base::replace_file(directory / backup_manifest::file_name, *text);
  auto manifest = backup_manifest::read(directory);
  if (!manifest)
    return base::error{manifest.error().kind,
                       "the download of " + client.address_of(key)
                         + " is refused: " + manifest.error().message};
  if (!manifest->complete || !manifest->files.contains("format"))
    return damaged_object(client, key, "does not list a whole backup");
  for (const auto& file : manifest->files)
    if (!is_path_below(file.first))
      return damaged_object(client, key, "lists a file outside the backup");
  return manifest;
}

/// Refuses what would otherwise fail only after a long download.
base::result<void> check_before_download(const backup_manifest& manifest,
                                         const std::filesystem::path& directory,
                                         const storage::key_ring* keys) {
  if (keys != nullptr)
    for (const auto& id : manifest.keys)
      keys->throw_if_unavailable(id);
  for (const auto& id : manifest.keys)
    if (keys == nullptr || keys->find(id) == nullptr)
      return base::error{
        base::error_kind::invalid,
        "missing encryption key: the backup needs the key " + id + " of node "
          + manifest.node
          + "; name a file with that key in storage.encryption_key_file or "
            "with --key-file"};
  const auto available = std::filesystem::space(directory).available;
  if (available / 2 >= manifest.bytes)
    return {};
  return base::error{base::error_kind::unavailable,
                     "there is no room for the backup in "
                       + directory.parent_path().string() + ": only "
                       + print_bytes(available)
                       + " are free, and its download and restore need at "
                         "least "
                       + print_bytes(2 * manifest.bytes)};
}

/// Hands each piece of an object to `take`.
/// @returns how the object differs from `listed`; empty if it does not.
base::result<std::string>
read_object(s3_client& client, const std::string& key,
            const backup_manifest::file& listed,
            const std::function<base::result<void>(const std::string&)>& take) {
  running_sha256 hash;
  for (std::uint64_t offset = 0; offset < listed.bytes;) {
    const auto size =
      std::min<std::uint64_t>(listed.bytes - offset, s3_client::get_max);
    const auto piece = client.get(key, offset, size);
    if (!piece && piece.error().kind == base::error_kind::not_found)
      return std::string{"is missing"};
    if (!piece)
      return piece.error();
    if (piece->size() != size)
      return "does not have its " + std::to_string(listed.bytes) + " bytes";
    hash.add(*piece);
    if (const auto taken = take(*piece); !taken)
      return taken.error();
    offset += size;
  }
  const auto sha256 = hash.finish();
  if (!sha256)
    return sha256.error();
  return std::string{*sha256 == listed.sha256 ? ""
                                              : "does not match its checksum"};
}

base::result<void> download_file(s3_client& client, const std::string& key,
                                 const backup_manifest::file& listed,
                                 const std::filesystem::path& path) {
  std::filesystem::create_directories(path.parent_path());
  auto out = storage::file_writer::create(path, nullptr);
  if (!out)
    return out.error();
  const auto damage =
    read_object(client, key, listed,
                [&](const std::string& piece) { return out->write(piece); });
  if (!damage)
    return damage.error();
  if (!damage->empty())
    return damaged_object(client, key, *damage);
  return out->sync();
}

base::result<void> verify_object(s3_client& client, const std::string& key,
                                 const backup_manifest::file& listed) {
  const auto damage = read_object(client, key, listed, [](const std::string&) {
    return base::result<void>{};
  });
  if (!damage)
    return damage.error();
  if (damage->empty())
    return {};
  return base::error{base::error_kind::unavailable,
                     "the upload was accepted, but " + client.address_of(key)
                       + ' ' + *damage
                       + "; check the storage and any gateway before it"};
}

/// A backup whose manifest cannot be decoded is listed without its origin.
base::result<listed_backup> describe_upload(s3_client& client,
                                            const std::string& manifest_key) {
  const auto text = client.get(manifest_key, 0, s3_client::get_max);
  // The object may be archived, or retention may just have deleted it.
  if (!text && client.refusal().empty())
    return text.error();
  const auto manifest =
    backup_manifest::parse(text ? *text : "").value_or(backup_manifest{});
  return listed_backup{
    client.address_of(manifest_key.substr(0, manifest_key.rfind('/'))),
    manifest.beginning, manifest.site};
}

} // namespace

base::result<s3_folder> s3_folder::parse(std::string_view address) {
  constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyz"
                                       "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                       "0123456789._-/";
  std::string path{address.starts_with(scheme) ? address.substr(scheme.size())
                                               : std::string_view{}};
  if (path.ends_with('/'))
    path.pop_back();
  if (!is_path_below(path)
      || path.find_first_not_of(allowed) != std::string::npos)
    return base::error{
      base::error_kind::invalid,
      '"' + printable(shortened(address, 300))
        + "\" is not a valid address: after s3://, write the bucket and the "
          "folders with letters, digits, dots, hyphens and underscores, and "
          "with one slash between them"};
  path += '/';
  const auto slash = path.find('/');
  return s3_folder{path.substr(0, slash), path.substr(slash + 1)};
}

std::string s3_folder::address() const {
  auto text = std::string{scheme} + bucket + '/' + prefix;
  text.pop_back();
  return text;
}

base::result<void> put_verified(net::drivers::s3_client& client,
                                const std::string& key,
                                const std::string& content) {
  running_sha256 hash;
  hash.add(content);
  const auto sha256 = hash.finish();
  if (!sha256)
    return sha256.error();
  if (auto stored = client.put(key, content); !stored)
    return stored;
  return verify_object(client, key, {content.size(), *sha256});
}

base::result<void> upload_backup(net::drivers::s3_client& client,
                                 const std::filesystem::path& directory,
                                 const std::string& prefix, backup_fence& fence,
                                 std::atomic<std::uint64_t>& uploaded) try {
  auto manifest = backup_manifest::read(directory);
  if (!manifest)
    return manifest.error();
  for (const auto& entry :
       std::filesystem::recursive_directory_iterator{directory}) {
    const auto name = entry.path().lexically_relative(directory).string();
    if (!entry.is_regular_file() || name == backup_manifest::file_name)
      continue;
    part_reader file{entry.path()};
    if (auto sent = upload_parts(client, file, prefix + name, uploaded); !sent)
      return sent;
    const auto found = file.finish();
    if (!found)
      return found.error();
    // A row file has had its checksum since it was written.
    const auto listed = manifest->files.try_emplace(name, *found).first;
    if (listed->second.sha256 != found->sha256)
      return base::error{base::error_kind::internal,
                         entry.path().string()
                           + " does not match its checksum; check that disk"};
  }
  for (const auto& usage : storage::usage_of_keys(directory))
    if (!usage.first.empty())
      manifest->keys.push_back(usage.first);
  for (const auto& file : manifest->files)
    if (auto intact = verify_object(client, prefix + file.first, file.second);
        !intact)
      return intact;
  if (auto allowed = fence.check(); !allowed)
    return allowed;
  const auto key = prefix + backup_manifest::file_name;
  auto completed = put_verified(client, key, manifest->text());
  if (!completed) // A damaged manifest would pass for a complete backup.
    static_cast<void>(client.remove(key));
  return completed;
} catch (const std::exception& failure) {
  return base::error{base::error_kind::unavailable, failure.what()};
}

base::result<std::vector<listed_backup>>
list_backups_below(net::drivers::s3_client& client, const std::string& prefix) {
  std::vector<listed_backup> backups;
  const auto manifest = client.get(prefix + backup_manifest::file_name, 0, 1);
  if (manifest)
    return backups;
  if (manifest.error().kind != base::error_kind::not_found)
    return manifest.error();
  const auto keys = client.list(prefix);
  if (!keys)
    return keys.error();
  const auto suffix = std::string{"/"} + backup_manifest::file_name;
  std::vector<std::uint64_t> fences;
  for (const auto& key : *keys) {
    if (const auto beginning =
          backup_fence::beginning_in(key.substr(key.rfind('/') + 1)))
      fences.push_back(beginning);
    if (!key.ends_with(suffix))
      continue;
    const auto backup = describe_upload(client, key);
    if (!backup)
      return backup.error();
    backups.push_back(*backup);
  }
  if (backups.empty())
    return base::error{
      base::error_kind::unavailable,
      "there is no complete backup at or below " + client.address_of(prefix)
        + ": the address is wrong, or the upload did not finish; name only "
          "s3://BUCKET to list all backups"};
  order_backups(backups, fences);
  return backups;
}

base::result<void> download_backup(net::drivers::s3_client& client,
                                   const std::string& prefix,
                                   const std::filesystem::path& directory,
                                   const storage::key_ring* keys) try {
  const auto manifest = download_manifest(client, prefix, directory);
  if (!manifest)
    return manifest.error();
  if (auto fits = check_before_download(*manifest, directory, keys); !fits)
    return fits;
  for (const auto& file : manifest->files)
    if (auto fetched = download_file(client, prefix + file.first, file.second,
                                     directory / file.first);
        !fetched)
      return fetched;
  return {};
} catch (const std::exception& failure) {
  return base::error{base::error_kind::unavailable, failure.what()};
}

base::result<void> delete_uploaded_backup(net::drivers::s3_client& client,
                                          const std::string& prefix) {
  auto keys = client.list(prefix);
  if (!keys)
    return keys.error();
  // The uploads come first, because a locked bucket may refuse the deletions.
  auto aborted = client.abort_uploads(prefix);
  for (const auto& key : *keys)
    if (aborted && key.ends_with(upload_note_suffix))
      aborted = client.abort_uploads(
        key.substr(0, key.size() - upload_note_suffix.size()));
  const auto manifest = prefix + backup_manifest::file_name;
  if (auto gone = client.remove(manifest); !gone)
    return gone;
  for (const auto& key : *keys)
    if (key != manifest && (aborted || !key.ends_with(upload_note_suffix)))
      if (auto gone = client.remove(key); !gone)
        return gone;
  if (!aborted)
    return aborted;
  keys = client.list(prefix);
  if (!keys)
    return keys.error();
  for (const auto& key : *keys)
    if (!key.ends_with('/')) // Some servers list empty folders.
      return base::error{base::error_kind::unavailable,
                         "the deletion was accepted, but "
                           + client.address_of(key) + " still exists"};
  return {};
}

} // namespace troupe::server
