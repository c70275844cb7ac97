#include "shard/state/owner_index.hpp"

#include <set>
#include <utility>

namespace troupe::shard {

namespace {

constexpr char owner_node_mark = '\xFF';
constexpr std::size_t owner_node_digits = 4;
static_assert(most_nodes < 10'000);

} // namespace

std::string owner_key(std::uint16_t node, std::string_view client_id) {
  if (node == 0)
    return std::string{client_id};
  auto key = std::to_string(10'000 + node); // its first digit pads the others
  key.front() = owner_node_mark;
  key.append(client_id);
  return key;
}

std::string client_id_of_owner_key(std::string_view key) {
  if (key.starts_with(owner_node_mark) && key.size() > owner_node_digits)
    key.remove_prefix(1 + owner_node_digits);
  return std::string{key};
}

bool owner_range::contains(std::string_view key) const noexcept {
  return key.starts_with(prefix)
         && !(without_node && key.starts_with(owner_node_mark));
}

std::vector<owner_range> owner_ranges(std::uint16_t node) {
  if (node == 0)
    return {owner_range{}};
  return {owner_range{{}, true}, owner_range{owner_key(node, {})}};
}

void owner_index::set(std::uint16_t node, const std::string& client_id,
                      bool is_owned) {
  if (node == 0)
    rows_.set_blindly(client_id, is_owned);
  else
    rows_.set_blindly(owner_key(node, client_id), is_owned);
}

std::optional<owner_index::page> owner_index::want(const position& from,
                                                   row_wants& wants) {
  if (!read_ || read_->from.node != from.node
      || read_->from.after != from.after) {
    read_.reset();
    is_reading_ = true;
    wants.owned = from.after;
  } else if (auto found = merge(from); found.next || !read_->more) {
    return found;
  } else {
    wants.owned = read_->keys.back();
  }
  wants.owned_node = from.node;
  return std::nullopt;
}

void owner_index::supply(position&& from, std::vector<std::string>&& keys,
                         bool more) {
  if (read_ && read_->more && read_->from.node == from.node
      && read_->keys.back() == from.after) {
    read_->keys.insert(read_->keys.end(), keys.begin(), keys.end());
    read_->more = more;
  } else {
    read_ = disk_keys{std::move(from), std::move(keys), more};
  }
}

/// Changed rows are in memory, and override what was read from the disk.
owner_index::page owner_index::merge(const position& from) const {
  std::set<std::string_view> keys;
  if (read_)
    for (const auto& key : read_->keys)
      if (!rows_.is_here(key))
        keys.insert(key);
  const bool more_on_disk = read_ && read_->more;
  const auto& resident = rows_.rows();
  std::size_t from_memory = 0;
  for (const auto& range : owner_ranges(from.node))
    for (auto at = from.after < range.prefix
                     ? resident.lower_bound(range.prefix)
                     : resident.upper_bound(from.after);
         at != resident.end() && range.contains(at->first)
         && from_memory < row_wants::owned_at_once
         && (!more_on_disk || at->first <= read_->keys.back());
         ++at)
      if (at->second.row) {
        keys.insert(at->first);
        ++from_memory;
      }
  page found;
  for (const auto key : keys) {
    found.client_ids.push_back(client_id_of_owner_key(key));
    if (found.client_ids.size() == row_wants::owned_at_once) {
      found.next = std::string{key};
      break;
    }
  }
  return found;
}

owner_index::page owner_index::take(const position& from) {
  auto found = merge(from);
  drop_page();
  return found;
}

void owner_index::drop_page() {
  read_.reset();
  is_reading_ = false;
}

void owner_index::take_changes(std::uint64_t index, row_writer& writer) {
  rows_.take_changes(index, [&](const std::string& key, const auto& row) {
    writer.owned(key, row.has_value());
  });
}

void owner_index::evict(std::uint64_t stored) {
  if (!is_reading_) // the disk may have been read before it had these rows
    rows_.evict(stored);
}

} // namespace troupe::shard
