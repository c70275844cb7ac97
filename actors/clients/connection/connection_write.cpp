// Carries a connection's output to its socket.

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/session/session.hpp"

#include <cerrno>

namespace troupe::actors {

void connection::flush() {
  guarded([this] {
    if (!stream_.is_open())
      return;
    if (!blocked()) {
      write(true);
      return;
    }
    writer_.count_unsent(here().numbers());
    // What it asks for goes on piling up while it takes nothing.
    if (!writable() && !is_inside(scope_) && stream_.set_paused(true))
      watch_again();
  });
}

void connection::write(bool may_end) {
  const auto target = stream_.target(here().numbers(), here().now());
  const int error = writer_.write_all(target, [this](output& written) {
    here().clock().wrote(written.times(), publishes_sent_);
    if (session_ != nullptr
        && (session_->rules().queued() > 0 || session_->reads_streams()))
      session_->pump();
  });
  if (error != 0) {
    on_write_error(error, may_end);
  } else if (writer_.finish(here().outputs(), here().numbers())) {
    stream_.set_paused(false);
    watch_again();
    if (session_ != nullptr)
      session_->pump();
  }
}

void connection::on_write_error(int error, bool may_end) {
  auto& numbers = here().numbers();
  if (error != EAGAIN) {
    if (!may_end) {
      here().at_end_of_turn(*this);
      return;
    }
    count(numbers.close_error);
    // What the client said before it went is still there: a DISCONNECT makes
    // the difference for its will [MQTT-3.14.4-3].
    stream_.set_paused(false);
    if (session_ != nullptr)
      read(true);
    if (session_ != nullptr
        && state_.waits()) { // the socket tells again after that
      writer_.discard(numbers);
      return;
    }
    end(false, false, {"socket error", "tcp_closed", true});
    return;
  }
  if (writer_.block(stream_.target(numbers, here().now())))
    arm_timer();
  // A client that does not read is not read from either once a lot waits for
  // it: its requests must not pile up here. A member for HTTP consumers stops
  // reading by design, and its acknowledgements must still take effect.
  if (!writable() && !is_inside(scope_))
    stream_.set_paused(true);
  watch_again();
}

} // namespace troupe::actors
