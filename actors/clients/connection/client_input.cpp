#include "actors/clients/connection/client_input.hpp"

#include <cassert>
#include <cstring>

namespace troupe::actors {

read_ahead& client_input::ahead(read_ahead_budget& budget) {
  if (!ahead_)
    ahead_ = std::make_unique<read_ahead>(budget);
  return *ahead_;
}

void client_input::move_to(std::uint8_t* destination) noexcept {
  std::memcpy(destination, bytes_.view().data(), bytes_.size());
  bytes_.clear();
}

void client_input::drop(std::size_t used) noexcept {
  assert(used <= bytes_.size());
  bytes_.consume(used);
  shrink(); // It may have held a large packet.
  if (ahead_)
    ahead_->consumed(used, bytes_.size());
}

std::size_t client_input::room_ahead(read_ahead_budget& budget,
                                     const read_ahead::client& of) {
  return ahead(budget).room(of);
}

void client_input::add_ahead(protocol::bytes_view fresh) {
  assert(ahead_);
  bytes_.append(fresh);
  ahead_->add(fresh.size());
}

read_ahead::extracted client_input::extract(read_ahead_budget& budget,
                                            protocol::protocol_version version,
                                            std::size_t packet_max,
                                            bool is_lenient) {
  if (bytes_.empty() && !ahead_)
    return {};
  return ahead(budget).extract(bytes_, version, packet_max, is_lenient);
}

client_input::arrears client_input::settle(bool still_waits) noexcept {
  if (!ahead_)
    return {};
  arrears due{ahead_->take_uncharged()};
  if (!still_waits) {
    due.stream_end = ahead_->stream_end();
    ahead_->release();
    ahead_.reset();
  }
  return due;
}

} // namespace troupe::actors
