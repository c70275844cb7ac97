#include "shard/state/inbound_table.hpp"

#include "protocol/publish_digest.hpp"

namespace troupe::shard {

namespace {

bool is_row_of(const inbound_row& row, const inbound_identity& x) {
  return row.incarnation == x.incarnation
         && !protocol::differ(row.digest, x.digest);
}

} // namespace

bool inbound_table::seen_before(const inbound_identity& x) {
  const std::pair key{x.client_id, x.packet_identifier};
  auto& row = rows_[key];
  if (is_row_of(row, x))
    return true;
  if (row.incarnation > x.incarnation)
    return false; // late, of a life that has ended
  row = {x.incarnation, x.digest};
  context_.note(changed_, key);
  return false;
}

void inbound_table::forget(const inbound_identity& x) {
  const std::pair key{x.client_id, x.packet_identifier};
  if (const auto at = rows_.find(key);
      at != rows_.end() && is_row_of(at->second, x)) {
    context_.note(changed_, key);
    rows_.erase(at);
  }
}

std::vector<inbound_place>
inbound_table::publications(const inbound_identity& of) const {
  std::vector<inbound_place> found;
  for (auto at = rows_.lower_bound({of.client_id, 0});
       at != rows_.end() && at->first.first == of.client_id; ++at)
    if (at->second.incarnation == of.incarnation)
      found.push_back({at->first.second, 0, at->second.digest});
  return found;
}

void inbound_table::on(inbound_end_command& x, time_point) {
  forget(x.what);
  context_.effects.inbound_ended(x.who, x.what.packet_identifier);
}

void inbound_table::on(inbound_forget_command& x, time_point) {
  auto at = rows_.lower_bound({x.client_id, 0});
  while (at != rows_.end() && at->first.first == x.client_id)
    if (at->second.incarnation <= x.incarnation) {
      context_.note(changed_, at->first);
      at = rows_.erase(at);
    } else {
      ++at;
    }
}

void inbound_table::load(const std::string& client_id, std::uint16_t identifier,
                         inbound_row row) {
  rows_.insert_or_assign({client_id, identifier}, row);
}

void inbound_table::take_changes(row_writer& to) {
  for (const auto& key : std::exchange(changed_, {})) {
    const auto at = rows_.find(key);
    to.inbound(key.first, key.second,
               at == rows_.end() ? nullptr : &at->second);
  }
}

} // namespace troupe::shard
