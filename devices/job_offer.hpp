#pragma once
// Decides whether a notification or a URL that a device got earlier still
// holds.

#include "devices/execution.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::devices {

struct job;

/// An execution that a notification lists. Devices begin to work without asking
/// first, so a session must not deliver an offer that was withdrawn meanwhile.
struct job_offer {
  std::string_view job{};     ///< a `scoped_name`
  std::uint64_t revision = 0; ///< of the plan that the shard had
  bool has_started = false;
};

/// The text is stored in a message's origin; see docs/formats/devices.md.
void append_offer(std::string& text, const job_offer& offer);
/// The offers borrow from the text. It ends where the text is malformed.
std::vector<job_offer> parse_offers(std::string_view text);

/// The parts of a job's record that decide about its offers.
struct offer_terms {
  std::uint64_t revision = 0;
  std::uint64_t offer_revision = 0;
  bool is_running = false;
  bool lets_work_end = false;
  std::optional<time_window> window{};
};
offer_terms terms_of(const job& subject);

/// An offer that is newer than the terms holds, because the shard has made it
/// by a record that this node does not have yet.
bool is_withdrawn(const job_offer& offer, const offer_terms& terms,
                  std::int64_t now_ms) noexcept;

/// Whether a queued execution of the job may start.
bool may_start(const job_plan& plan, std::int64_t now_ms) noexcept;
/// Whether the execution lets its device download the file now.
bool grants_file(const execution& subject, const job_plan& plan,
                 const file_link& file, std::int64_t now_ms);

} // namespace troupe::devices
