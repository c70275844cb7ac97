#include "actors/feed/feed_items.hpp"

#include "protocol/hash.hpp"

namespace troupe::actors {

namespace {

std::size_t message_bytes(const shard::message_ptr& message) {
  return message ? sizeof(protocol::outbound) + message->memory() : 0;
}

/// The bytes that an item refers to.
struct referenced_bytes {
  std::size_t operator()(const message_copy& x) const {
    return message_bytes(x.message);
  }
  std::size_t operator()(const repeated_copy& x) const {
    return message_bytes(x.copy.message);
  }
  std::size_t operator()(const relayed_copies& x) const {
    std::size_t sum = 0;
    for (const auto& one : *x.messages)
      sum += 2 * sizeof one + one.message->memory();
    return sum;
  }
  std::size_t operator()(const publications_finished& x) const {
    return (x.unmatched.size() + x.returned.size()) * sizeof(std::uint64_t);
  }
  std::size_t operator()(const group_message& x) const {
    return x.share_name.size() + x.filter.size() + message_bytes(x.message);
  }
  std::size_t operator()(const client_answer& x) const {
    const auto* reply = std::get_if<device_reply_ptr>(&x.what);
    return reply == nullptr
             ? 0
             : (*reply)->outcomes.size() + (*reply)->document.size()
                 + (*reply)->topic.size();
  }
  std::size_t operator()(const feed_reset& x) const {
    return x.fenced.size() * sizeof(std::uint64_t)
           + x.forwarded.size() * sizeof(shard::cursor);
  }
  std::size_t operator()(const session_grant& x) const {
    std::size_t sum = sizeof(shard::claim_granted);
    if (const auto& record = x.grant->record) {
      for (const auto& kept : record->kept)
        sum += message_bytes(kept.what.message);
      for (const auto& subscription : record->subscriptions)
        sum += sizeof subscription + subscription.filter.size();
      for (const auto& read : record->retained)
        sum += sizeof read + read.filter.size();
      sum += record->outbound.size() * sizeof(shard::outbound_state);
    }
    return sum;
  }
  std::size_t operator()(const shard_totals_ptr& x) const {
    constexpr std::size_t tenant_bytes = 40;
    return x->full_filters.size() * sizeof(std::uint32_t)
           + (x->tenant_sessions.size() + 2 * x->tenant_usage.size()
              + x->full_tenants.size())
               * tenant_bytes;
  }
  std::size_t operator()(const read_answer& x) const {
    std::size_t sum = x.of_query ? size_in_bytes(*x.of_query) : 0;
    if (const auto* grant = std::get_if<claim_granted_ptr>(&x.what))
      sum += (*this)(session_grant{{}, 0, *grant});
    if (const auto* page = std::get_if<fetched_page_ptr>(&x.what))
      for (const auto& one : (*page)->messages)
        sum += message_bytes(one.message);
    if (const auto* page = std::get_if<retained_page_ptr>(&x.what))
      for (const auto& row : (*page)->rows)
        sum += message_bytes(row.message);
    return sum;
  }
  std::size_t operator()(const metadata_change& x) const {
    return x.key.size() + (x.record ? x.record->value.size() : 0);
  }
  std::size_t operator()(const metadata_snapshot& x) const {
    std::size_t sum = 0;
    for (const auto& record : *x.records)
      sum += sizeof record + record.first.size() + record.second.value.size();
    for (const auto& block : x.packed.blocks())
      sum += block->bytes.size();
    return sum;
  }
  std::size_t operator()(const lost_connection& x) const {
    return x.client_id.size() + x.user_name.size();
  }
  template <class Item>
  std::size_t operator()(const Item&) const {
    return 0;
  }
};

} // namespace

std::uint64_t order_key(const protocol::message& message,
                        const protocol::topic_keys& keys) noexcept {
  // A key may equal the client ID, so an exclusive or would cancel them out.
  if (const auto key = keys.key_of(message.topic()))
    return *key * 3 + message.publisher();
  return protocol::hash64(message.topic(), message.publisher());
}

std::size_t item_bytes(const feed_item& item) {
  return sizeof item + std::visit(referenced_bytes{}, item);
}

} // namespace troupe::actors

template class troupe::base::outlined_variant<
  troupe::actors::feed_item_variant>;
