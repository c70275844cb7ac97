#include "actors/devices/offer_check.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_shared.hpp"
#include "devices/job.hpp"
#include "protocol/origin.hpp"

namespace troupe::actors {

namespace {
constexpr std::size_t cached_offer_terms_max = 4'096;
/// How much later than a notification its job's record may reach this node.
constexpr std::chrono::seconds job_record_lag_max{30};
} // namespace

std::optional<devices::offer_terms>
offer_terms_cache::find(const record_board& records, std::string_view job) {
  const auto key = devices::job_record_key(job);
  const auto revision = records.revision_of(key);
  const std::lock_guard lock(mutex_);
  if (const auto known = terms_.find(job);
      known != terms_.end() && known->second.revision == revision)
    return known->second;
  const auto stored = records.find(key);
  const auto parsed =
    stored ? devices::job_from_record(stored->value, stored->revision)
           : std::nullopt;
  if (!parsed)
    return std::nullopt;
  if (terms_.size() >= cached_offer_terms_max)
    terms_.clear();
  return terms_[std::string{job}] = devices::terms_of(*parsed);
}

bool is_withdrawn_offer(device_shared& node, const protocol::message& message,
                        std::chrono::steady_clock::time_point now) {
  const auto text = protocol::decode_origin(message.origin()).job_offers;
  for (const auto& offer : devices::parse_offers(text)) {
    // Without a record, the job is either deleted or not known here yet.
    const bool may_be_new = node.clustered()
                            && offer.revision > node.records.last_revision()
                            && now - message.received_at() < job_record_lag_max;
    const auto terms = node.devices->offers.find(node.records, offer.job);
    if (terms
          ? devices::is_withdrawn(offer, *terms, node.options.world.wall_ms())
          : !may_be_new)
      return true;
  }
  return false;
}

} // namespace troupe::actors
