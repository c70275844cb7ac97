#pragma once
// The structs of devices.capnp as parts of other messages. The headers are
// heavy, so only codecs include this one.

#include "devices/changes.hpp"
#include "shard/devices.capnp.h"
#include "shard/wire_records.hpp"

#include <string>
#include <utility>
#include <vector>

namespace troupe::shard {

// The `device_words` functions estimate generously, for `flat_builder`. The
// `read_device_part` functions throw what `read_record` expects.

std::size_t device_words(const devices::device_settings& x);
std::size_t device_words(const devices::kind_policy& x);
std::size_t device_words(const devices::job_plan& x);
std::size_t device_words(const devices::roster_entry& x);
std::size_t device_words(const devices::requester& x);
std::size_t device_words(const devices::tracking& x);
std::size_t device_words(const devices::receipt& x);
std::size_t device_words(const devices::waiting_receipts& x);
std::size_t device_words(const devices::report_receipts& x);
std::size_t device_words(const devices::erase_receipts& x);
std::size_t device_words(const devices::timeline_event& x);
std::size_t device_words(const devices::change& x);

void write_device_part(device_wire::Settings::Builder to,
                       const devices::device_settings& x);
void write_device_part(device_wire::Counts::Builder to,
                       const devices::device_counts& x);
void write_device_part(device_wire::KindPolicy::Builder to,
                       const devices::kind_policy& x);
void write_device_part(device_wire::JobPlan::Builder to,
                       const devices::job_plan& x);
void write_device_part(device_wire::RosterEntry::Builder to,
                       const devices::roster_entry& x);
void write_device_part(device_wire::Requester::Builder to,
                       const devices::requester& x);
void write_device_part(device_wire::Tracking::Builder to,
                       const devices::tracking& x);
void write_device_part(device_wire::Receipt::Builder to,
                       const devices::receipt& x);
void write_device_part(device_wire::WaitingReceipts::Builder to,
                       const devices::waiting_receipts& x);
void write_device_part(device_wire::ReceiptReports::Builder to,
                       const devices::report_receipts& x);
void write_device_part(device_wire::ReceiptIds::Builder to,
                       const devices::erase_receipts& x);
void write_device_part(device_wire::HeldFilter::Builder to,
                       const devices::held_filter& x);
void write_device_part(device_wire::TimelineEvent::Builder to,
                       const devices::timeline_event& x);
void write_device_part(device_wire::Change::Builder to,
                       const devices::change& x);
void write_device_part(device_wire::Reply::Builder to, const devices::reply& x);

devices::device_settings read_device_part(device_wire::Settings::Reader from,
                                          const source& in);
devices::device_counts read_device_part(device_wire::Counts::Reader from,
                                        const source& in);
devices::kind_policy read_device_part(device_wire::KindPolicy::Reader from,
                                      const source& in);
devices::job_plan read_device_part(device_wire::JobPlan::Reader from,
                                   const source& in);
devices::requester read_device_part(device_wire::Requester::Reader from,
                                    const source& in);
devices::tracking read_device_part(device_wire::Tracking::Reader from,
                                   const source& in);
devices::receipt read_device_part(device_wire::Receipt::Reader from,
                                  const source& in);
devices::waiting_receipts
read_device_part(device_wire::WaitingReceipts::Reader from, const source& in);
devices::report_receipts
read_device_part(device_wire::ReceiptReports::Reader from, const source& in);
devices::erase_receipts read_device_part(device_wire::ReceiptIds::Reader from,
                                         const source& in);
devices::held_filter read_device_part(device_wire::HeldFilter::Reader from,
                                      const source& in);
devices::timeline_event
read_device_part(device_wire::TimelineEvent::Reader from, const source& in);
devices::roster_entry read_device_part(device_wire::RosterEntry::Reader from,
                                       const source& in);
devices::change read_device_part(device_wire::Change::Reader from,
                                 const source& in);
devices::reply read_device_part(device_wire::Reply::Reader from,
                                const source& in);

// ---- helpers of the codecs --------------------------------------------------

inline capnp::Data::Reader as_data(const std::string& bytes) {
  return {reinterpret_cast<const capnp::byte*>(bytes.data()), bytes.size()};
}
inline std::string string_of(capnp::Data::Reader from) {
  return std::string{chars_of(from)};
}

/// The words of some strings and of the struct or pointer that has them.
template <class... Strings>
std::size_t words_with(std::size_t fixed, const Strings&... strings) {
  return (fixed + ... + data_words(strings.size()));
}
/// The words of a list, whose elements take `words_of_one(element)`.
template <class Elements, class F>
std::size_t words_of_each(const Elements& all, F&& words_of_one) {
  std::size_t sum = 1;
  for (const auto& one : all)
    sum += words_of_one(one);
  return sum;
}
inline std::size_t device_words(const std::vector<std::string>& all) {
  return words_of_each(
    all, [](const std::string& one) { return words_with(1, one); });
}

/// Calls `write_one(builder, element)` for each element.
template <class List, class Elements, class F>
void write_each(List to, const Elements& all, F&& write_one) {
  unsigned index = 0;
  for (const auto& one : all)
    write_one(to[index++], one);
}
/// Returns `read_one(reader)` for each element.
template <class List, class F>
auto read_elements(List from, const source& in, F&& read_one) {
  std::vector<decltype(read_one(from[0]))> all;
  all.reserve(checked(from, in).size());
  for (const auto one : from)
    all.push_back(read_one(one));
  return all;
}

inline void write_strings(capnp::List<capnp::Data>::Builder to,
                          const std::vector<std::string>& all) {
  for (unsigned i = 0; i < to.size(); ++i)
    to.set(i, as_data(all[i]));
}
inline std::vector<std::string>
read_strings(capnp::List<capnp::Data>::Reader from, const source& in) {
  return read_elements(from, in, string_of);
}

std::size_t pair_words(const devices::text_map& pairs);
void write_pairs(capnp::List<device_wire::Pair>::Builder list,
                 const devices::text_map& pairs);
devices::text_map read_pairs(capnp::List<device_wire::Pair>::Reader from,
                             const source& in);

// These are for the structs that have the field `certificate`.
inline std::size_t
certificate_words(const std::optional<net::certificate_facts>& x) {
  return x ? words_with(words_of<device_wire::Certificate>, x->fingerprint,
                        x->issuer, x->serial)
           : 0;
}
template <class Builder>
void write_certificate(Builder owner,
                       const std::optional<net::certificate_facts>& x) {
  if (!x)
    return;
  auto to = owner.initCertificate();
  to.setFingerprint(as_data(x->fingerprint));
  to.setIssuer(as_data(x->issuer));
  to.setSerial(as_data(x->serial));
  to.setExpiresAt(x->expires_at_ms);
}
template <class Reader>
std::optional<net::certificate_facts> read_certificate(Reader owner) {
  if (!owner.hasCertificate())
    return std::nullopt;
  const auto from = owner.getCertificate();
  return net::certificate_facts{
    string_of(from.getFingerprint()), string_of(from.getIssuer()),
    string_of(from.getSerial()), from.getExpiresAt()};
}

/// @param last  the highest value of the enumeration.
template <class Enum>
Enum read_enumerator(std::uint8_t stored, Enum last) {
  if (stored > static_cast<std::uint8_t>(last))
    throw record_error{"an enumeration has the value " + std::to_string(stored)
                       + ", which this version does not know"};
  return static_cast<Enum>(stored);
}

} // namespace troupe::shard
