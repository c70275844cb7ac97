// Receipts as parts of rows and commands.

#include "shard/devices/device_wire.hpp"

namespace troupe::shard {

namespace {

/// Each struct that names a receipt has its ID in these two fields.
template <class Builder>
void write_receipt_id(Builder to, const devices::receipt_id& id) {
  to.setIdHigh(id.high);
  to.setIdLow(id.low);
}

template <class Reader>
devices::receipt_id read_receipt_id(Reader from) {
  return {from.getIdHigh(), from.getIdLow()};
}

devices::receipt_reason read_receipt_reason(std::uint8_t stored) {
  return read_enumerator(stored, devices::last_receipt_reason);
}

} // namespace

std::size_t device_words(const devices::tracking& x) {
  return words_with(words_of<device_wire::Tracking>, x.tenant, x.client_id,
                    x.sender);
}

void write_device_part(device_wire::Tracking::Builder to,
                       const devices::tracking& x) {
  write_receipt_id(to, x.id);
  to.setTenant(as_data(x.tenant));
  to.setClientId(as_data(x.client_id));
  to.setFingerprint(x.fingerprint);
  to.setRetention(x.retention_s);
  to.setMaxAge(x.max_age_s);
  to.setRowsMax(x.rows_max);
  to.setClockLead(x.clock_lead_ms);
  if (!x.sender.empty()) // Earlier programs have a null pointer here.
    to.setSender(as_data(x.sender));
}

devices::tracking read_device_part(device_wire::Tracking::Reader from,
                                   const source&) {
  return {read_receipt_id(from),
          string_of(from.getTenant()),
          string_of(from.getClientId()),
          from.getFingerprint(),
          from.getRetention(),
          from.getMaxAge(),
          from.getRowsMax(),
          from.getClockLead(),
          string_of(from.getSender())};
}

std::size_t device_words(const devices::receipt& x) {
  return words_with(device_words(x.asked), x.topic);
}

void write_device_part(device_wire::Receipt::Builder to,
                       const devices::receipt& x) {
  write_device_part(to.initAsked(), x.asked);
  to.setTopic(as_data(x.topic));
  to.setSequence(x.sequence);
  to.setState(static_cast<std::uint8_t>(x.state));
  to.setReason(static_cast<std::uint8_t>(x.reason));
  to.setCreatedAt(x.created_at_ms);
  to.setFinishedAt(x.finished_at_ms);
  to.setTimerAt(x.timer_at_ms);
}

devices::receipt read_device_part(device_wire::Receipt::Reader from,
                                  const source& in) {
  return {read_device_part(from.getAsked(), in),
          string_of(from.getTopic()),
          from.getSequence(),
          read_enumerator(from.getState(), devices::receipt_state::discarded),
          read_receipt_reason(from.getReason()),
          from.getCreatedAt(),
          from.getFinishedAt(),
          from.getTimerAt()};
}

std::size_t device_words(const devices::waiting_receipts& x) {
  return list_words<device_wire::WaitingReceipt>(x.entries);
}

void write_device_part(device_wire::WaitingReceipts::Builder to,
                       const devices::waiting_receipts& x) {
  write_each(to.initEntries(size_of(x.entries)), x.entries,
             [](device_wire::WaitingReceipt::Builder at,
                const devices::waiting_receipts::entry& one) {
               write_receipt_id(at, one.id);
               at.setSequence(one.sequence);
               at.setFilter(one.filter);
             });
}

devices::waiting_receipts
read_device_part(device_wire::WaitingReceipts::Reader from, const source& in) {
  return {read_elements(
    from.getEntries(), in, [](device_wire::WaitingReceipt::Reader one) {
      return devices::waiting_receipts::entry{
        read_receipt_id(one), one.getSequence(), one.getFilter()};
    })};
}

std::size_t device_words(const devices::report_receipts& x) {
  return words_with(words_of<device_wire::ReceiptReports>, x.client_id)
         + list_words<device_wire::ReceiptReport>(x.items);
}

void write_device_part(device_wire::ReceiptReports::Builder to,
                       const devices::report_receipts& x) {
  to.setClientId(as_data(x.client_id));
  write_each(to.initItems(size_of(x.items)), x.items,
             [](device_wire::ReceiptReport::Builder at,
                const devices::receipt_report& one) {
               write_receipt_id(at, one.id);
               at.setWhat(static_cast<std::uint8_t>(one.what));
               at.setReason(static_cast<std::uint8_t>(one.reason));
               at.setAt(one.at_ms);
             });
}

devices::report_receipts
read_device_part(device_wire::ReceiptReports::Reader from, const source& in) {
  const auto read_report = [](device_wire::ReceiptReport::Reader one) {
    return devices::receipt_report{
      read_receipt_id(one),
      read_enumerator(one.getWhat(),
                      devices::receipt_report::kind::undeliverable),
      read_receipt_reason(one.getReason()), one.getAt()};
  };
  return {string_of(from.getClientId()),
          read_elements(from.getItems(), in, read_report)};
}

std::size_t device_words(const devices::erase_receipts& x) {
  return words_of<
           device_wire::ReceiptIds> + list_words<device_wire::ReceiptId>(x.ids);
}

void write_device_part(device_wire::ReceiptIds::Builder to,
                       const devices::erase_receipts& x) {
  write_each(to.initIds(size_of(x.ids)), x.ids,
             write_receipt_id<device_wire::ReceiptId::Builder>);
}

devices::erase_receipts read_device_part(device_wire::ReceiptIds::Reader from,
                                         const source& in) {
  return {read_elements(from.getIds(), in,
                        read_receipt_id<device_wire::ReceiptId::Reader>)};
}

} // namespace troupe::shard
