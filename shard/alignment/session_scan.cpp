// Compares the sessions with what other shards keep of their exchanges. Each
// point read here belongs to an open exchange, and not to an idle session.

#include "devices/row_keys.hpp"
#include "protocol/origin.hpp"
#include "shard/alignment/scan_context.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::shard {

namespace {

std::optional<session_row> read_session_of(const scan_context& context,
                                           const std::string& client_id) {
  const auto shard = shard_of(client_id, context.options.shards);
  last_row found;
  context.reader(shard).get(row_family::session, session_key(shard, client_id),
                            found);
  return std::move(found.session);
}

void replace_session(const scan_context& context, const std::string& client_id,
                     const session_row& row) {
  const auto shard = shard_of(client_id, context.options.shards);
  row_collector rows{shard, context.options.times};
  rows.session(client_id, &row);
  context.repairs.write(shard, rows.take());
}

// ---- QoS 2 ------------------------------------------------------------------

/// A Packet Identifier that only one of its two shards remembers would make
/// that shard drop the client's next QoS 2 message with it as a duplicate.
class inbound_comparison final : public row_target {
public:
  inbound_comparison(scan_context& context, std::uint16_t shard)
    : context_(context),
      shard_(shard) {}

  void load_session(const std::string& client_id, session_row&& row) override {
    const auto stale = std::erase_if(
      row.record->awaiting_release, [&](const inbound_place& open) {
        return incarnation_at(client_id, open) != row.incarnation;
      });
    for (std::size_t i = 0; i < stale; ++i)
      context_.report.add(mismatch::qos2_state, client_id);
    if (stale != 0)
      replace_session(context_, client_id, row);
  }

  void load_inbound(const std::string& client_id, std::uint16_t identifier,
                    inbound_row row) override {
    if (const auto session = read_session_of(context_, client_id);
        session && session->incarnation == row.incarnation) {
      const auto& open = session->record->awaiting_release;
      if (std::any_of(open.begin(), open.end(), [&](const auto& one) {
            return one.packet_identifier == identifier && one.shard == shard_;
          }))
        return;
    }
    context_.report.add(mismatch::qos2_state, client_id);
    context_.repairs.apply(
      shard_,
      inbound_end_command{{client_id, row.incarnation, identifier}, {}});
  }

private:
  /// Returns 0 if the topic's shard has no such publication.
  std::uint64_t incarnation_at(const std::string& client_id,
                               const inbound_place& open) const {
    struct found_inbound final : row_target {
      std::uint64_t of_session = 0;
      void load_inbound(const std::string& /*client_id*/,
                        std::uint16_t /*identifier*/,
                        inbound_row row) override {
        of_session = row.incarnation;
      }
    } found;
    context_.reader(open.shard)
      .get(row_family::inbound,
           inbound_key(open.shard, client_id, open.packet_identifier), found);
    return found.of_session;
  }

  scan_context& context_;
  std::uint16_t shard_;
};

// ---- exclusive filters ------------------------------------------------------

/// The session's shard has a row by client and filter. The filter's shard has
/// one without a client, by filter and owner (see exclusive_table.hpp).
class exclusive_comparison final : public row_target {
public:
  /// @param of_sessions  which of the two kinds of rows is compared.
  exclusive_comparison(scan_context& context, bool of_sessions)
    : context_(context),
      of_sessions_(of_sessions) {}

  void load_exclusive(const std::string& client_id,
                      const std::string& rest) override {
    if (client_id.empty() == of_sessions_)
      return;
    const auto end = rest.find('\0');
    const auto filter = rest.substr(0, end);
    const auto owner = of_sessions_ ? client_id : rest.substr(end + 1);
    const auto shards = context_.options.shards;
    const auto filter_shard = shard_of(filter, shards);
    const auto other_key =
      of_sessions_ ? exclusive_key(filter_shard, {}, filter + '\0' + owner)
                   : exclusive_key(shard_of(owner, shards), owner, filter);
    if (context_.rows.get(row_family::exclusive, other_key))
      return;
    context_.report.add(mismatch::exclusive_filter, filter);
    context_.repairs.apply(
      filter_shard, exclusive_command{owner, 0, filter, of_sessions_, {}, 0});
  }

private:
  scan_context& context_;
  bool of_sessions_;
};

// ---- receipts ---------------------------------------------------------------

bool keeps_message_of(const session_record& record, std::string_view client_id,
                      const devices::receipt_id& id) {
  return std::any_of(
    record.kept.begin(), record.kept.end(), [&](const kept_message& kept) {
      const auto& message = kept.what.message;
      return static_cast<bool>(message)
             && devices::receipt_for(client_id,
                                     protocol::receipt_mark_of(*message))
                  == id;
    });
}

/// The reports that wait in an outbox, and will settle their receipts.
struct forwarded_reports final : row_target {
  std::set<std::string> kept;     ///< IDs as text
  std::set<std::string> finished; ///< likewise

  void load_outbox(std::uint16_t /*to*/, forward_command&& waiting) override {
    const auto* device = std::get_if<device_command>(&waiting.what->what);
    if (device == nullptr)
      return;
    const auto* reports =
      std::get_if<devices::report_receipts>(&device->change->what);
    if (reports == nullptr)
      return;
    for (const auto& report : reports->items)
      if (report.what != devices::receipt_report::kind::inquiry)
        (report.what == devices::receipt_report::kind::kept ? kept : finished)
          .insert(report.id.text());
  }
};

/// If a session has passed a message and its report is lost, the receipt would
/// wait forever, or be discarded although the client has the message. The
/// session therefore sends the message again, unless no shard has it.
void compare_receipts(scan_context& context, std::uint16_t shard,
                      const std::string& client_id,
                      const devices::waiting_receipts& list,
                      const forwarded_reports& forwarded) {
  using report_kind = devices::receipt_report::kind;
  auto session = read_session_of(context, client_id);
  if (!session) // The receipts end with the orphaned subscriptions.
    return;
  auto& done = sequence_of(session->record->cursors, shard);
  const auto done_before = done;
  devices::report_receipts reports{client_id};
  for (const auto& entry : list.entries) {
    const bool was_moved =
      entry.sequence == devices::waiting_receipts::kept_by_session;
    if (!was_moved && entry.sequence > done_before)
      continue;
    if (const auto id = entry.id.text();
        forwarded.finished.contains(id)
        || (!was_moved && forwarded.kept.contains(id)))
      continue;
    const bool is_kept =
      keeps_message_of(*session->record, client_id, entry.id);
    if (was_moved && is_kept)
      continue;
    context.report.add(mismatch::receipt, entry.id.text());
    if (was_moved)
      reports.items.push_back({entry.id, report_kind::dropped,
                               devices::receipt_reason::skipped,
                               context.options.wall_ms});
    else if (is_kept)
      reports.items.push_back({entry.id, report_kind::kept});
    else
      done = std::min(done, entry.sequence - 1);
  }
  if (done != done_before)
    replace_session(context, client_id, *session);
  if (!reports.items.empty())
    context.change_devices(shard, devices::change{std::move(reports)});
}

} // namespace

void scan_sessions(scan_context& context) {
  const auto& options = context.options;
  forwarded_reports forwarded;
  for (std::uint16_t shard = 0; shard < options.shards; ++shard)
    load_family(context.rows, row_family::outbox, shard, options.times,
                forwarded);
  for (std::uint16_t shard = 0; shard < options.shards; ++shard) {
    inbound_comparison inbound{context, shard};
    for (const auto family : {row_family::session, row_family::inbound})
      load_family(context.rows, family, shard, options.times, inbound);
    context.for_each_device_row(
      shard, devices::row_prefix(devices::row_kind::waiting_receipts),
      [&](std::string_view key, std::string_view value) {
        compare_receipts(context, shard, std::string{devices::last_part(key)},
                         decode_device_row<devices::waiting_receipts>(value),
                         forwarded);
      });
  }
  if (!options.in_cluster)
    return;
  // A filter is released before another client takes it.
  for (const bool of_sessions : {false, true}) {
    exclusive_comparison exclusive{context, of_sessions};
    for (std::uint16_t shard = 0; shard < options.shards; ++shard)
      load_family(context.rows, row_family::exclusive, shard, options.times,
                  exclusive);
  }
}

} // namespace troupe::shard
