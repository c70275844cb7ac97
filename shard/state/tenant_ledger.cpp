#include "shard/state/tenant_ledger.hpp"

#include <algorithm>

namespace troupe::shard {

tenant_room* tenant_ledger::room_of(std::string_view topic) const {
  auto& rooms = context_.limits.tenants;
  if (rooms.empty())
    return nullptr;
  const auto at = rooms.find(tenant_level(topic));
  return at == rooms.end() ? nullptr : &at->second;
}

tenant_usage* tenant_ledger::open(std::string_view topic,
                                  const tenant_usage& fresh) {
  auto& all = context_.applied.tenant_usage;
  const auto name = tenant_level(topic);
  if (const auto at = all.find(name); at != all.end())
    return &at->second;
  if (room_of(topic) == nullptr)
    return nullptr;
  return &all.emplace(std::string{name}, fresh).first->second;
}

void tenant_ledger::subtract(tenant_usages::iterator from,
                             const tenant_usage& gone) {
  auto& usage = from->second;
  usage.retained -= std::min(usage.retained, gone.retained);
  usage.delayed -= std::min(usage.delayed, gone.delayed);
  usage.bytes -= std::min(usage.bytes, gone.bytes);
  if (usage.retained == 0 && usage.delayed == 0)
    context_.applied.tenant_usage.erase(from);
}

void tenant_ledger::add_retained(const retained_row& row) {
  if (auto* usage = open(row.message->topic(),
                         {.first_sequence = row.sequence,
                          .first_delayed = context_.applied.next_delayed})) {
    ++usage->retained;
    usage->bytes += bytes_of(*row.message);
  }
}

void tenant_ledger::remove_retained(const retained_row& row) {
  auto& all = context_.applied.tenant_usage;
  const auto at = all.find(tenant_level(row.message->topic()));
  if (at != all.end() && row.sequence >= at->second.first_sequence)
    subtract(at, {.retained = 1, .bytes = bytes_of(*row.message)});
}

void tenant_ledger::add_delayed(const protocol::message& message,
                                std::uint64_t number) {
  if (auto* usage =
        open(message.topic(), {.first_sequence = context_.applied.sequence + 1,
                               .first_delayed = number})) {
    usage->retained += asks_to_be_retained(message) ? 1U : 0U;
    ++usage->delayed;
    usage->bytes += bytes_of(message);
  }
}

void tenant_ledger::remove_delayed(const protocol::message& message,
                                   std::uint64_t number) {
  auto& all = context_.applied.tenant_usage;
  const auto at = all.find(tenant_level(message.topic()));
  if (at != all.end() && number >= at->second.first_delayed)
    subtract(at, {.retained = asks_to_be_retained(message) ? 1U : 0U,
                  .delayed = 1,
                  .bytes = bytes_of(message)});
}

} // namespace troupe::shard
