#include "admin/operations/audit/audit_files.hpp"

#include "base/whole_file.hpp"
#include "storage/encryption/file_header.hpp"
#include "storage/encryption/stream_file.hpp"

#include <fstream>
#include <stdexcept>
#include <utility>
#include <vector>

namespace troupe::admin {

namespace {
// These functions throw std::runtime_error.
namespace audit_disk {

using file_path = std::filesystem::path;

constexpr std::size_t change_file_max = std::size_t{16} << 20; ///< bytes
constexpr std::size_t event_file_max = std::size_t{4} << 20;   ///< bytes

std::string file_name(std::string_view name) {
  return name == to_string(audit_kind::change)
           ? std::string{"audit.jsonl"}
           : "audit-" + std::string{name} + ".jsonl";
}

/// A rotation during a read must not hide a file, so the newer one comes first.
std::vector<file_path> existing_files(const file_path& directory) {
  std::vector<file_path> files;
  const auto add = [&](std::string_view name) {
    files.push_back(directory / file_name(name));
    files.push_back(directory / (file_name(name) + ".1"));
  };
  for (const auto name : audit_kind_names)
    add(name);
  add(shadow_sort);
  add(device_sort);
  std::erase_if(files, [](const file_path& file) {
    std::error_code ignored;
    return !std::filesystem::exists(file, ignored);
  });
  return files;
}

std::string read_part(const file_path& file, std::uint64_t offset,
                      std::size_t size) {
  std::ifstream in{file, std::ios::binary};
  std::string bytes(size, '\0');
  in.seekg(static_cast<std::streamoff>(offset));
  in.read(bytes.data(), static_cast<std::streamsize>(size));
  if (!in.is_open() || in.bad())
    throw std::runtime_error{file.string() + " cannot be read"};
  bytes.resize(static_cast<std::size_t>(in.gcount()));
  return bytes;
}

void apply_cipher(storage::key_stream& stream, std::string& bytes) {
  if (!stream.apply(bytes.data(), bytes.data(), bytes.size()))
    throw std::runtime_error{"OpenSSL failed to encrypt it"};
}

void write_new(const file_path& file, std::string text,
               const storage::key_ring* keys) {
  if (keys == nullptr)
    return base::replace_file(file, text);
  const auto made = storage::create_file_key(keys->active());
  if (!made)
    throw std::runtime_error{made.error().message};
  storage::key_stream stream{made->key, std::uint64_t{0}};
  apply_cipher(stream, text);
  base::replace_file(file, made->header + text);
}

void encrypt_if_plain(const file_path& file, const storage::key_ring* keys) {
  if (keys != nullptr
      && !storage::has_encryption_mark(
        read_part(file, 0, storage::file_header_size)))
    write_new(file, base::read_whole_file(file, 16 * change_file_max), keys);
}

/// @param encrypts  false: only a file that is encrypted already uses the keys.
void append_lines(const file_path& file, std::string lines,
                  std::size_t size_max, const storage::key_ring* keys,
                  bool encrypts) {
  const auto* const new_keys = encrypts ? keys : nullptr;
  if (!std::filesystem::exists(file))
    return write_new(file, std::move(lines), new_keys);
  encrypt_if_plain(file, new_keys);
  const auto header = read_part(file, 0, storage::file_header_size);
  const auto begin =
    storage::has_encryption_mark(header) ? storage::file_header_size : 0;
  const std::uint64_t size = std::filesystem::file_size(file);
  if (size > size_max)
    std::filesystem::rename(file, file.string() + ".1");
  if (size > size_max || size <= begin)
    return write_new(file, std::move(lines), new_keys);

  // A crash or a failed write may have left half a line.
  auto last = read_part(file, size - 1, 1);
  if (begin == 0)
    return base::append_to_file(file, last == "\n" ? lines : '\n' + lines);
  if (keys == nullptr)
    throw std::runtime_error{file.string()
                             + " is encrypted, but no key is "
                               "set; move the file away"};
  const auto key = storage::unwrap_file_key(header, *keys);
  if (!key)
    throw std::runtime_error{file.string() + ' ' + key.error().message};
  storage::key_stream stream{*key, size - 1 - begin};
  apply_cipher(stream, last);
  if (last != "\n")
    lines.insert(lines.begin(), '\n');
  apply_cipher(stream, lines);
  base::append_to_file(file, lines);
}

} // namespace audit_disk
} // namespace

base::result<void> read_audit_file(const std::filesystem::path& file,
                                   const storage::key_ring* keys,
                                   const audit_line_handler& on_line) {
  auto reader = storage::file_reader::open(file, keys);
  if (!reader)
    return reader.error();
  for (std::string line;;) {
    const auto bytes = reader->read();
    if (!bytes)
      return bytes.error();
    if (bytes->empty()) {
      on_line(line);
      return {};
    }
    auto rest = *bytes;
    for (auto end = rest.find('\n'); end != std::string_view::npos;
         end = rest.find('\n')) {
      on_line(line.append(rest.substr(0, end)));
      line.clear();
      rest.remove_prefix(end + 1);
    }
    line.append(rest);
  }
}

void audit_files::open(std::shared_ptr<const storage::key_ring> keys,
                       audit_error_handler on_error) {
  keys_ = std::move(keys);
  on_error_ = std::move(on_error);
}

void audit_files::begin_encrypting() {
  if (keys_ == nullptr)
    return;
  const std::lock_guard disk_lock(disk_mutex_);
  if (std::exchange(encrypts_, true))
    return;
  for (const auto& file : audit_disk::existing_files(directory_))
    try {
      audit_disk::encrypt_if_plain(file, keys_.get());
    } catch (const std::runtime_error& failure) {
      on_error_(std::string{"cannot encrypt the audit log: "} + failure.what());
    }
}

void audit_files::close() {
  writer_.join();
  write_waiting();
}

void audit_files::read(const audit_line_handler& on_line) const {
  for (const auto& file : audit_disk::existing_files(directory_))
    if (const auto done = read_audit_file(file, keys_.get(), on_line); !done)
      on_error_("cannot read the audit log: " + done.error().message);
}

void audit_files::add(std::string_view name, std::string_view line) {
  const std::lock_guard lock(mutex_);
  if (auto& lines = waiting_[std::string{name}];
      lines.size() < audit_disk::change_file_max)
    lines.append(line).push_back('\n');
}

std::shared_future<void> audit_files::flush() {
  const std::lock_guard lock(mutex_);
  if (last_write_.valid() && (is_scheduled_ || waiting_.empty()))
    return last_write_;
  // If no task takes the promise, its destruction makes the future ready.
  const auto written = std::make_shared<std::promise<void>>();
  last_write_ = written->get_future().share();
  const auto task = [this, written] {
    write_waiting();
    written->set_value();
  };
  is_scheduled_ = !waiting_.empty() && writer_.submit(task);
  return last_write_;
}

void audit_files::write_waiting() {
  std::unique_lock lock(mutex_);
  auto taken = std::exchange(waiting_, {});
  is_scheduled_ = false;
  lock.unlock();
  const std::lock_guard disk_lock(disk_mutex_);
  for (auto& [name, lines] : taken)
    try {
      const bool has_changes =
        records_changes(audit_kind_from(name).value_or(audit_kind::change));
      audit_disk::append_lines(
        directory_ / audit_disk::file_name(name), std::move(lines),
        has_changes ? audit_disk::change_file_max : audit_disk::event_file_max,
        keys_.get(), encrypts_);
    } catch (const std::runtime_error& failure) {
      on_error_(std::string{"cannot write the audit log: "} + failure.what());
    }
}

} // namespace troupe::admin
