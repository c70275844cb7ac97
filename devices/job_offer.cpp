#include "devices/job_offer.hpp"

#include "devices/job.hpp"
#include "devices/job_window.hpp"

#include <algorithm>
#include <charconv>

namespace troupe::devices {

void append_offer(std::string& text, const job_offer& offer) {
  text.append(offer.job).append(1, ' ').append(std::to_string(offer.revision));
  text.append(offer.has_started ? "s " : "q ");
}

std::vector<job_offer> parse_offers(std::string_view text) {
  std::vector<job_offer> offers;
  for (;;) {
    const auto space = text.find(' ');
    if (space == std::string_view::npos)
      return offers;
    job_offer offer{text.substr(0, space)};
    const auto* end = text.data() + text.size();
    const auto read =
      std::from_chars(text.data() + space + 1, end, offer.revision);
    if (read.ec != std::errc{} || end - read.ptr < 2)
      return offers;
    offer.has_started = *read.ptr == 's';
    offers.push_back(offer);
    text.remove_prefix(static_cast<std::size_t>(read.ptr - text.data()) + 2);
  }
}

offer_terms terms_of(const job& subject) {
  return {.revision = subject.revision,
          .offer_revision = subject.offer_revision,
          .is_running = subject.state == job_state::running,
          .lets_work_end = !subject.is_deleted && !subject.cancels_running,
          .window = subject.window};
}

bool is_withdrawn(const job_offer& offer, const offer_terms& terms,
                  std::int64_t now_ms) noexcept {
  if (offer.revision > terms.revision)
    return false;
  if (offer.has_started)
    return !terms.lets_work_end;
  return !terms.is_running || offer.revision < terms.offer_revision
         || !is_within(terms.window, now_ms);
}

bool may_start(const job_plan& plan, std::int64_t now_ms) noexcept {
  return plan.state == job_state::running && is_within(plan.window, now_ms);
}

bool grants_file(const execution& subject, const job_plan& plan,
                 const file_link& file, std::int64_t now_ms) {
  const bool may_work =
    subject.status == execution_status::in_progress
    || (subject.status == execution_status::queued && may_start(plan, now_ms));
  return may_work
         && std::find(plan.files.begin(), plan.files.end(), file)
              != plan.files.end();
}

} // namespace troupe::devices
