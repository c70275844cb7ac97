// The changes of device rows, and their replies.

#include "shard/devices/device_wire.hpp"

namespace troupe::shard {

namespace {

struct change_words {
  std::size_t operator()(const devices::put_devices& x) const {
    return words_of_each(x.items, [](const devices::device_write& item) {
      return words_with(words_of<device_wire::DeviceWrite>, item.name)
             + device_words(item.settings);
    });
  }
  std::size_t operator()(const devices::delete_devices& x) const {
    return words_of_each(x.items, [](const devices::device_deletion& item) {
      return words_with(words_of<device_wire::DeviceWrite>, item.name);
    });
  }
  std::size_t operator()(const devices::put_kind& x) const {
    return device_words(x.policy);
  }
  std::size_t operator()(const devices::report_presence& x) const {
    return words_of_each(x.items, [](const devices::presence_change& item) {
      return words_with(words_of<device_wire::PresenceChange>, item.name,
                        item.detail)
             + certificate_words(item.certificate);
    });
  }
  std::size_t operator()(const devices::release_lost& x) const {
    return device_words(x.names);
  }
  std::size_t operator()(const devices::call_shadow& x) const {
    return words_with(0, x.topic, x.payload, x.tenant);
  }
  std::size_t operator()(const devices::put_job& x) const {
    return device_words(x.plan);
  }
  std::size_t operator()(const devices::queue_executions& x) const {
    return words_with(device_words(x.names), x.job, x.expected_cursor,
                      x.next_cursor);
  }
  std::size_t operator()(const devices::update_executions& x) const {
    return words_with(device_words(x.names), x.job);
  }
  std::size_t operator()(const devices::update_roster& x) const {
    return words_with(words_of<device_wire::RosterUpdate>, x.job)
           + words_of_each(x.entries, [](const devices::roster_entry& entry) {
               return device_words(entry);
             });
  }
  std::size_t operator()(const devices::erase_job& x) const {
    return words_with(0, x.job);
  }
  std::size_t operator()(const devices::put_file_part& x) const {
    return words_with(x.bytes ? data_words(x.bytes->size()) : 0, x.file);
  }
  std::size_t operator()(const devices::mirror_holds& x) const {
    return words_of_each(x.items, [](const devices::held_filter& item) {
      return words_with(words_of<device_wire::HeldFilter>, item.client_id,
                        item.share_name, item.filter);
    });
  }
  std::size_t operator()(const devices::report_receipts& x) const {
    return device_words(x);
  }
  std::size_t operator()(const devices::erase_receipts& x) const {
    return device_words(x);
  }
  std::size_t operator()(const devices::set_clock_lead&) const { return 0; }
  std::size_t operator()(const devices::note_events& x) const {
    return words_of_each(x.items, [](const devices::timeline_note& item) {
      return words_with(words_of<device_wire::TimelineNote>, item.name,
                        item.tenant)
             + device_words(item.event);
    });
  }
};

template <class Item>
void write_expected_device(device_wire::DeviceWrite::Builder to,
                           const Item& item) {
  to.setName(as_data(item.name));
  to.setExpectedId(item.expected_id);
  to.setExpectedVersion(item.expected_version);
}

struct change_writer {
  device_wire::Change::Builder to;

  void operator()(const devices::put_devices& x) {
    write_each(to.initPutDevices(size_of(x.items)), x.items,
               [](device_wire::DeviceWrite::Builder at,
                  const devices::device_write& item) {
                 write_expected_device(at, item);
                 write_device_part(at.initSettings(), item.settings);
               });
  }
  void operator()(const devices::delete_devices& x) {
    write_each(to.initDeleteDevices(size_of(x.items)), x.items,
               write_expected_device<devices::device_deletion>);
  }
  void operator()(const devices::put_kind& x) {
    write_device_part(to.initPutKind(), x.policy);
  }
  void operator()(const devices::report_presence& x) {
    write_each(to.initReportPresence(size_of(x.items)), x.items,
               [](device_wire::PresenceChange::Builder at,
                  const devices::presence_change& item) {
                 at.setName(as_data(item.name));
                 at.setOnline(item.online);
                 at.setOrder(item.order);
                 at.setLoginVersion(item.login_version);
                 at.setConnection(item.connection);
                 at.setAt(item.at_ms);
                 at.setDetail(as_data(item.detail));
                 write_certificate(at, item.certificate);
               });
  }
  void operator()(const devices::release_lost& x) {
    write_strings(to.initReleaseLost(size_of(x.names)), x.names);
  }
  void operator()(const devices::call_shadow& x) {
    auto at = to.initCallShadow();
    at.setTopic(as_data(x.topic));
    at.setPayload(as_data(x.payload));
    at.setTenant(as_data(x.tenant));
    at.setThrottled(x.throttled);
  }
  void operator()(const devices::put_job& x) {
    auto at = to.initPutJob();
    write_device_part(at, x.plan);
    at.setCancelsRunning(x.cancels_running);
  }
  void operator()(const devices::queue_executions& x) {
    auto at = to.initQueueExecutions();
    at.setJob(as_data(x.job));
    at.setStage(x.stage);
    at.setExpectedCursor(as_data(x.expected_cursor));
    at.setNextCursor(as_data(x.next_cursor));
    at.setSetsDesired(x.sets_desired);
    write_strings(at.initNames(size_of(x.names)), x.names);
  }
  void operator()(const devices::update_executions& x) {
    auto at = to.initUpdateExecutions();
    at.setJob(as_data(x.job));
    at.setAction(static_cast<std::uint8_t>(x.action));
    write_strings(at.initNames(size_of(x.names)), x.names);
  }
  void operator()(const devices::update_roster& x) {
    auto update = to.initUpdateRoster();
    update.setJob(as_data(x.job));
    update.setErases(x.erases);
    write_each(
      update.initEntries(size_of(x.entries)), x.entries,
      [](device_wire::RosterEntry::Builder at,
         const devices::roster_entry& entry) { write_device_part(at, entry); });
  }
  void operator()(const devices::erase_job& x) {
    to.setEraseJob(as_data(x.job));
  }
  void operator()(const devices::put_file_part& x) {
    auto at = to.initPutFilePart();
    at.setFile(as_data(x.file));
    at.setIndex(x.index);
    at.setErases(!x.bytes);
    if (x.bytes)
      at.setBytes(as_data(*x.bytes));
  }
  void operator()(const devices::mirror_holds& x) {
    write_each(
      to.initMirrorHolds(size_of(x.items)), x.items,
      [](device_wire::HeldFilter::Builder at,
         const devices::held_filter& item) { write_device_part(at, item); });
  }
  void operator()(const devices::report_receipts& x) {
    write_device_part(to.initReportReceipts(), x);
  }
  void operator()(const devices::erase_receipts& x) {
    write_device_part(to.initEraseReceipts(), x);
  }
  void operator()(const devices::set_clock_lead& x) {
    to.setSetClockLead(x.lead_ms);
  }
  void operator()(const devices::note_events& x) {
    write_each(to.initNoteEvents(size_of(x.items)), x.items,
               [](device_wire::TimelineNote::Builder at,
                  const devices::timeline_note& item) {
                 at.setName(as_data(item.name));
                 write_device_part(at.initEvent(), item.event);
                 at.setTenant(as_data(item.tenant));
               });
  }
};

devices::presence_change
read_presence_change(device_wire::PresenceChange::Reader from) {
  return {string_of(from.getName()),   from.getOnline(),      from.getOrder(),
          from.getLoginVersion(),      from.getConnection(),  from.getAt(),
          string_of(from.getDetail()), read_certificate(from)};
}

devices::device_deletion
read_device_deletion(device_wire::DeviceWrite::Reader from) {
  return {string_of(from.getName()), from.getExpectedId(),
          from.getExpectedVersion()};
}

} // namespace

std::size_t device_words(const devices::change& x) {
  return words_of<device_wire::Change> + std::visit(change_words{}, x.what);
}

void write_device_part(device_wire::Change::Builder to,
                       const devices::change& x) {
  std::visit(change_writer{to}, x.what);
}

devices::change read_device_part(device_wire::Change::Reader from,
                                 const source& in) {
  using device_wire::Change;
  switch (from.which()) {
  case Change::UNSET:
    throw record_error{"a change of devices has no kind"};
  case Change::PUT_DEVICES:
    return {devices::put_devices{read_elements(
      from.getPutDevices(), in, [&in](device_wire::DeviceWrite::Reader item) {
        return devices::device_write{
          string_of(item.getName()), item.getExpectedId(),
          item.getExpectedVersion(), read_device_part(item.getSettings(), in)};
      })}};
  case Change::DELETE_DEVICES:
    return {devices::delete_devices{
      read_elements(from.getDeleteDevices(), in, read_device_deletion)}};
  case Change::PUT_KIND:
    return {devices::put_kind{read_device_part(from.getPutKind(), in)}};
  case Change::REPORT_PRESENCE:
    return {devices::report_presence{
      read_elements(from.getReportPresence(), in, read_presence_change)}};
  case Change::RELEASE_LOST:
    return {devices::release_lost{read_strings(from.getReleaseLost(), in)}};
  case Change::CALL_SHADOW: {
    const auto at = from.getCallShadow();
    return {devices::call_shadow{string_of(at.getTopic()),
                                 string_of(at.getPayload()),
                                 string_of(at.getTenant()), at.getThrottled()}};
  }
  case Change::PUT_JOB: {
    const auto at = from.getPutJob();
    return {devices::put_job{read_device_part(at, in), at.getCancelsRunning()}};
  }
  case Change::QUEUE_EXECUTIONS: {
    const auto at = from.getQueueExecutions();
    return {devices::queue_executions{
      string_of(at.getJob()), at.getStage(), string_of(at.getExpectedCursor()),
      string_of(at.getNextCursor()), read_strings(at.getNames(), in),
      at.getSetsDesired()}};
  }
  case Change::UPDATE_EXECUTIONS: {
    const auto at = from.getUpdateExecutions();
    return {devices::update_executions{
      string_of(at.getJob()),
      read_enumerator(at.getAction(), devices::execution_action::erase),
      read_strings(at.getNames(), in)}};
  }
  case Change::UPDATE_ROSTER: {
    const auto at = from.getUpdateRoster();
    const auto read_one = [&in](device_wire::RosterEntry::Reader entry) {
      return read_device_part(entry, in);
    };
    return {devices::update_roster{string_of(at.getJob()),
                                   read_elements(at.getEntries(), in, read_one),
                                   at.getErases()}};
  }
  case Change::ERASE_JOB:
    return {devices::erase_job{string_of(from.getEraseJob())}};
  case Change::PUT_FILE_PART: {
    const auto at = from.getPutFilePart();
    devices::put_file_part part{string_of(at.getFile()), at.getIndex()};
    if (!at.getErases())
      part.bytes = string_of(at.getBytes());
    return {std::move(part)};
  }
  case Change::MIRROR_HOLDS:
    return {devices::mirror_holds{read_elements(
      from.getMirrorHolds(), in, [&in](device_wire::HeldFilter::Reader item) {
        return read_device_part(item, in);
      })}};
  case Change::REPORT_RECEIPTS:
    return {read_device_part(from.getReportReceipts(), in)};
  case Change::ERASE_RECEIPTS:
    return {read_device_part(from.getEraseReceipts(), in)};
  case Change::SET_CLOCK_LEAD:
    return {devices::set_clock_lead{from.getSetClockLead()}};
  case Change::NOTE_EVENTS:
    return {devices::note_events{read_elements(
      from.getNoteEvents(), in, [&in](device_wire::TimelineNote::Reader item) {
        return devices::timeline_note{string_of(item.getName()),
                                      read_device_part(item.getEvent(), in),
                                      string_of(item.getTenant())};
      })}};
  }
  throw record_error{
    "a change of devices is of a kind that this version does not know"};
}

void write_device_part(device_wire::HeldFilter::Builder to,
                       const devices::held_filter& x) {
  to.setClientId(as_data(x.client_id));
  to.setShareName(as_data(x.share_name));
  to.setFilter(as_data(x.filter));
}

devices::held_filter read_device_part(device_wire::HeldFilter::Reader from,
                                      const source&) {
  return {string_of(from.getClientId()), string_of(from.getShareName()),
          string_of(from.getFilter())};
}

std::size_t device_words(const devices::roster_entry& x) {
  return words_with(words_of<device_wire::RosterEntry>, x.roster, x.device);
}

void write_device_part(device_wire::RosterEntry::Builder to,
                       const devices::roster_entry& x) {
  to.setRoster(as_data(x.roster));
  to.setDevice(as_data(x.device));
  to.setStage(x.stage);
}

devices::roster_entry read_device_part(device_wire::RosterEntry::Reader from,
                                       const source&) {
  return {string_of(from.getRoster()), string_of(from.getDevice()),
          from.getStage()};
}

std::size_t device_words(const devices::requester& x) {
  return words_with(words_of<device_wire::Requester>, x.device, x.tenant);
}

void write_device_part(device_wire::Requester::Builder to,
                       const devices::requester& x) {
  to.setDevice(as_data(x.device));
  to.setTenant(as_data(x.tenant));
  to.setHasRule(x.has_rule);
  to.setThrottled(x.throttled);
}

devices::requester read_device_part(device_wire::Requester::Reader from,
                                    const source&) {
  return {string_of(from.getDevice()), string_of(from.getTenant()),
          from.getHasRule(), from.getThrottled()};
}

void write_device_part(device_wire::Reply::Builder to,
                       const devices::reply& x) {
  auto outcomes = to.initOutcomes(size_of(x.outcomes));
  for (unsigned i = 0; i < outcomes.size(); ++i)
    outcomes.set(i, static_cast<std::uint8_t>(x.outcomes[i]));
  to.setChanged(x.changed);
  to.setCode(x.code);
  to.setDocument(as_data(x.document));
  if (!x.topic.empty())
    to.setTopic(as_data(x.topic));
}

devices::reply read_device_part(device_wire::Reply::Reader from,
                                const source&) {
  devices::reply x{{},
                   from.getChanged(),
                   from.getCode(),
                   string_of(from.getDocument()),
                   string_of(from.getTopic())};
  const auto outcomes = from.getOutcomes();
  x.outcomes.reserve(outcomes.size());
  for (const auto one : outcomes)
    x.outcomes.push_back(read_enumerator(one, devices::outcome::conflict));
  return x;
}

} // namespace troupe::shard
