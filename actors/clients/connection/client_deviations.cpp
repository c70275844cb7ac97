#include "actors/clients/connection/client_deviations.hpp"

#include "actors/observation/metrics.hpp"
#include "protocol/repair.hpp"

namespace troupe::actors {

namespace {

struct deviation_counter {
  std::string_view name;
  std::atomic<std::uint64_t> metrics::*member;
};

/// In the order of `protocol::deviation`.
constexpr auto deviation_counters = std::to_array<deviation_counter>({
  {"header_flags", &metrics::lenient_header_flags},
  {"padded_length", &metrics::lenient_padded_length},
  {"packet_id_zero", &metrics::lenient_packet_id_zero},
  {"protocol_level", &metrics::lenient_protocol_level},
  {"will_flags", &metrics::lenient_will_flags},
  {"lone_password", &metrics::lenient_lone_password},
  {"long_client_id", &metrics::lenient_long_client_id},
  {"invalid_text", &metrics::lenient_invalid_text},
  {"invalid_property", &metrics::lenient_invalid_property},
  {"unknown_reason", &metrics::lenient_unknown_reason},
  {"option_bits", &metrics::lenient_option_bits},
  {"trailing_bytes", &metrics::lenient_trailing_bytes},
  {"ack_type", &metrics::lenient_ack_type},
  {"topic_alias", &metrics::lenient_topic_alias},
  {"denied_will", &metrics::lenient_denied_will},
});
static_assert(deviation_counters.size() == protocol::deviation_kinds);

} // namespace

client_deviations::record& client_deviations::own_record() {
  if (!record_)
    record_ = std::make_unique<record>();
  return *record_;
}

protocol::deviation_set
client_deviations::repair(protocol::frame& packet,
                          protocol::protocol_version version,
                          bool is_continued) {
  if (is_continued) {
    if (record_ && !record_->body.empty()) {
      packet.body = record_->body.view();
      packet.is_repaired = true;
    }
    return {};
  }
  protocol::byte_buffer room;
  const auto found = protocol::repair_packet(packet, version, room);
  if (record_ || !room.empty())
    own_record().body = std::move(room); // The bytes do not move.
  return found;
}

void client_deviations::release_packet() noexcept {
  if (record_)
    record_->body.release();
}

void client_deviations::add(protocol::deviation kind, metrics& numbers) {
  const auto index = static_cast<std::size_t>(kind);
  ++own_record().by_kind[index];
  count(numbers.*deviation_counters[index].member);
}

void client_deviations::add(protocol::deviation_set kinds, metrics& numbers) {
  if (kinds.empty())
    return;
  for (std::size_t i = 0; i != protocol::deviation_kinds; ++i)
    if (const auto kind = static_cast<protocol::deviation>(i);
        kinds.contains(kind))
      add(kind, numbers);
}

std::vector<std::pair<std::string_view, std::uint64_t>>
client_deviations::counts() const {
  std::vector<std::pair<std::string_view, std::uint64_t>> found;
  for (std::size_t i = 0; record_ && i != protocol::deviation_kinds; ++i)
    if (record_->by_kind[i] != 0)
      found.emplace_back(deviation_counters[i].name, record_->by_kind[i]);
  return found;
}

} // namespace troupe::actors
