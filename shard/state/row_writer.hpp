#pragma once
// Where a shard's changes go.

#include "shard/command.hpp"
#include "shard/state/rows.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::shard {

/// Writes rows of the applied state down; see `shard_state_machine::changes`.
/// A null row is gone.
class row_writer {
public:
  virtual void applied(const applied_row& x) = 0;
  virtual void record(const std::string& key, const shared_record* x) = 0;
  virtual void session(const std::string& client_id, const session_row* x) = 0;
  virtual void owned(const std::string& client_id, bool there) = 0;
  virtual void filter(const filter_name& name, const filter_row* x) = 0;
  virtual void holder(const std::string& client_id, std::uint32_t filter,
                      const holder_row* x) = 0;
  /// Up to where a session is done with what it holds.
  virtual void holder_cursor(const std::string& client_id,
                             const std::uint64_t* sequence) = 0;
  virtual void group(std::uint32_t filter, const group_row* x) = 0;
  virtual void page(std::uint32_t filter, std::uint64_t last,
                    const page_row* x) = 0;
  virtual void message(std::uint64_t sequence, const message_row* x) = 0;
  virtual void retained(const std::string& key, const retained_row* x) = 0;
  /// @param key  see `retained_index.hpp`.
  virtual void retained_index(std::string_view key, bool there) = 0;
  /// @param message  of a `$delayed` one, else null.
  virtual void timer(const timer_key& key, bool there,
                     const message_ptr& message) = 0;
  virtual void exclusive(const std::string& client_id,
                         const std::string& filter, bool there) = 0;
  virtual void outbox(std::uint16_t to, std::uint64_t sequence,
                      const forward_command* x) = 0;
  virtual void inbound(const std::string& client_id, std::uint16_t identifier,
                       const inbound_row* x) = 0;
  /// @param key  see devices/row_keys.hpp.
  virtual void device(const std::string& key, const std::string* value) = 0;
  /// @param key  see shard/streams/stream_codec.hpp.
  virtual void stream(std::string&& key,
                      std::optional<std::string>&& value) = 0;
  /// Deletes the rows from one such key up to, but without, another one.
  virtual void erase_stream_rows(std::string&& from, std::string&& end) = 0;

protected:
  ~row_writer() = default;
};

} // namespace troupe::shard
