// Takes a connection through the handshake of its stream.

#include "actors/clients/access/client_certificates.hpp"
#include "actors/clients/connection/connection.hpp"

namespace troupe::actors {

void connection::open_on(bool to_the_end) {
  if (stream_.awaits_proxy_header()) {
    const auto header = stream_.read_proxy_header(here(), scope_, peer_);
    if (header.failed)
      stream_failed(*header.failed);
    if (!header.is_complete)
      return;
    if (!stream_.is_opening())
      state_.begin_login();
    connected_at_ = here().now(); // what comes next has its own time
    arm_timer();
  }
  if (!stream_.is_opening()
      || stream_.may_continue_handshake(here(), scope_, self_, to_the_end))
    read(to_the_end);
}

void connection::open() {
  if (!stream_.is_open() || !stream_.is_opening())
    return;
  guarded([this] {
    read(stream_.resume_handshake(here()));
    if (stream_.is_open() && stream_.is_opening())
      arm_timer();
  });
}

void connection::read_on() {
  if (!stream_.is_open())
    return;
  guarded([this] {
    if (state_.waits_for(wait_reason::turn))
      return resume_input({wait_reason::turn});
    stream_.dequeue_read();
    if (!stream_.is_paused())
      read(false);
  });
}

void connection::stream_failed(const client_stream::failure& why) {
  if (!why.log_cause.empty())
    view().log(why.level, why.log_cause, why.log_text);
  if (stream_.is_opening())
    note_refused_handshake(view());
  end(false, false, {why.cause, why.word, why.by_client});
}

} // namespace troupe::actors
