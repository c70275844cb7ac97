// The rows of device management.

#include "shard/devices/device_codec.hpp"

#include "devices/row_keys.hpp"
#include "shard/devices/device_wire.hpp"
#include "storage/keys.hpp"

namespace troupe::shard {

namespace {

/// The struct of devices.capnp that stores a row.
template <class Row>
struct stored_as;
template <>
struct stored_as<devices::device> {
  using type = device_wire::Device;
};
template <>
struct stored_as<devices::device_counts> {
  using type = device_wire::Counts;
};
template <>
struct stored_as<devices::device_totals> {
  using type = device_wire::Totals;
};
template <>
struct stored_as<devices::kind_policy> {
  using type = device_wire::KindPolicy;
};
template <>
struct stored_as<devices::receipt> {
  using type = device_wire::Receipt;
};
template <>
struct stored_as<devices::waiting_receipts> {
  using type = device_wire::WaitingReceipts;
};
template <>
struct stored_as<devices::shadow> {
  using type = device_wire::Shadow;
};
template <>
struct stored_as<devices::execution> {
  using type = device_wire::Execution;
};
template <>
struct stored_as<devices::job_plan> {
  using type = device_wire::JobPlan;
};
template <>
struct stored_as<devices::roster_entry> {
  using type = device_wire::RosterEntry;
};
template <>
struct stored_as<devices::job_progress> {
  using type = device_wire::JobProgress;
};
template <>
struct stored_as<devices::timeline_event> {
  using type = device_wire::TimelineEvent;
};
template <>
struct stored_as<file_part> {
  using type = device_wire::FilePart;
};

devices::execution_status read_execution_status(std::uint8_t stored) {
  return read_enumerator(stored, devices::execution_status::removed);
}

// Without these declarations, the overloads in this unnamed namespace would
// hide those of device_wire.hpp.
using shard::device_words;
using shard::read_device_part;
using shard::write_device_part;

std::size_t device_words(const devices::device& x) {
  return words_with(words_of<device_wire::Presence>, x.name,
                    x.presence.disconnect_reason, x.presence.address)
         + device_words(x.settings) + device_words(x.open_jobs)
         + certificate_words(x.certificate)
         + words_of_each(x.shadows, [](const devices::shadow_entry& entry) {
             return words_with(words_of<device_wire::ShadowEntry>, entry.name);
           });
}

void write_device_part(device_wire::Device::Builder to,
                       const devices::device& x) {
  to.setName(as_data(x.name));
  to.setId(x.id);
  to.setVersion(x.version);
  to.setLoginVersion(x.login_version);
  to.setCreatedAt(x.created_at_ms);
  to.setUpdatedAt(x.updated_at_ms);
  write_device_part(to.initSettings(), x.settings);
  auto presence = to.initPresence();
  presence.setStatus(static_cast<std::uint8_t>(x.presence.status));
  presence.setMissing(x.presence.missing);
  presence.setConnectedAt(x.presence.connected_at_ms);
  presence.setDisconnectedAt(x.presence.disconnected_at_ms);
  presence.setDisconnectReason(as_data(x.presence.disconnect_reason));
  presence.setAddress(as_data(x.presence.address));
  presence.setOrder(x.presence.order);
  presence.setGeneration(x.presence.node.generation);
  presence.setLife(x.presence.node.life);
  presence.setTimerAt(x.presence.timer_at_ms);
  presence.setEarlyTimer(x.presence.early_timer_ms);
  write_each(to.initShadows(size_of(x.shadows)), x.shadows,
             [](device_wire::ShadowEntry::Builder at,
                const devices::shadow_entry& entry) {
               at.setName(as_data(entry.name));
               at.setDeletedVersion(entry.deleted_version);
             });
  to.setShadowVersionFloor(x.shadow_version_floor);
  write_strings(to.initOpenJobs(size_of(x.open_jobs)), x.open_jobs);
  to.setConnectionEvents(x.timeline[0]);
  to.setRefusalEvents(x.timeline[1]);
  to.setActivityEvents(x.timeline[2]);
  write_certificate(to, x.certificate);
}

devices::device read_device_part(device_wire::Device::Reader from,
                                 const source& in) {
  const auto presence = from.getPresence();
  return {
    string_of(from.getName()),
    from.getId(),
    from.getVersion(),
    from.getLoginVersion(),
    from.getCreatedAt(),
    from.getUpdatedAt(),
    read_device_part(from.getSettings(), in),
    {read_enumerator(presence.getStatus(), devices::presence_status::offline),
     presence.getMissing(),
     presence.getConnectedAt(),
     presence.getDisconnectedAt(),
     string_of(presence.getDisconnectReason()),
     string_of(presence.getAddress()),
     presence.getOrder(),
     {presence.getGeneration(), presence.getLife()},
     presence.getTimerAt(),
     presence.getEarlyTimer()},
    read_elements(from.getShadows(), in,
                  [](device_wire::ShadowEntry::Reader entry) {
                    return devices::shadow_entry{string_of(entry.getName()),
                                                 entry.getDeletedVersion()};
                  }),
    from.getShadowVersionFloor(),
    read_strings(from.getOpenJobs(), in),
    {from.getConnectionEvents(), from.getRefusalEvents(),
     from.getActivityEvents()},
    read_certificate(from)};
}

std::size_t device_words(const devices::device_counts&) { return 0; }

std::size_t device_words(const devices::device_totals& x) {
  return words_of<device_wire::Counts>
         + list_words<device_wire::NodeCount>(x.nodes);
}

void write_device_part(device_wire::Totals::Builder to,
                       const devices::device_totals& x) {
  write_device_part(to.initCounts(), x.counts);
  write_each(to.initNodes(size_of(x.nodes)), x.nodes,
             [](device_wire::NodeCount::Builder at, const auto& one) {
               at.setGeneration(one.node.generation);
               at.setLife(one.node.life);
               at.setOnline(one.online);
             });
  to.setLastNumber(x.last_number);
  to.setGeneration(x.generation);
  to.setClockLead(x.clock_lead_ms);
  to.setWaitingLists(x.waiting_lists);
}

devices::device_totals read_device_part(device_wire::Totals::Reader from,
                                        const source& in) {
  return {read_device_part(from.getCounts(), in),
          read_elements(from.getNodes(), in,
                        [](device_wire::NodeCount::Reader one) {
                          return devices::device_totals::node_count{
                            {one.getGeneration(), one.getLife()},
                            one.getOnline()};
                        }),
          from.getLastNumber(),
          from.getGeneration(),
          from.getClockLead(),
          from.getWaitingLists()};
}

std::size_t device_words(const devices::shadow& x) {
  return words_with(0, x.state, x.metadata);
}

void write_device_part(device_wire::Shadow::Builder to,
                       const devices::shadow& x) {
  to.setVersion(x.version);
  to.setState(as_data(x.state));
  to.setMetadata(as_data(x.metadata));
}

devices::shadow read_device_part(device_wire::Shadow::Reader from,
                                 const source&) {
  return {from.getVersion(), string_of(from.getState()),
          string_of(from.getMetadata())};
}

std::size_t device_words(const devices::execution& x) {
  return words_with(0, x.job, x.device) + pair_words(x.details)
         + words_of_each(x.earlier, [](const devices::failed_attempt& attempt) {
             return words_of<device_wire::FailedAttempt>
                    + pair_words(attempt.details);
           });
}

void write_device_part(device_wire::Execution::Builder to,
                       const devices::execution& x) {
  to.setJob(as_data(x.job));
  to.setDevice(as_data(x.device));
  to.setDeviceId(x.device_id);
  to.setStage(x.stage);
  to.setStatus(static_cast<std::uint8_t>(x.status));
  to.setNumber(x.number);
  to.setVersion(x.version);
  to.setQueuedAt(x.queued_at_ms);
  to.setStartedAt(x.started_at_ms);
  to.setUpdatedAt(x.updated_at_ms);
  to.setTimeoutAt(x.timeout_at_ms);
  to.setTimerAt(x.timer_at_ms);
  write_pairs(to.initDetails(size_of(x.details)), x.details);
  write_each(to.initEarlier(size_of(x.earlier)), x.earlier,
             [](device_wire::FailedAttempt::Builder at,
                const devices::failed_attempt& attempt) {
               at.setStatus(static_cast<std::uint8_t>(attempt.status));
               at.setEndedAt(attempt.ended_at_ms);
               write_pairs(at.initDetails(size_of(attempt.details)),
                           attempt.details);
             });
}

devices::execution read_device_part(device_wire::Execution::Reader from,
                                    const source& in) {
  return {string_of(from.getJob()),
          string_of(from.getDevice()),
          from.getDeviceId(),
          from.getStage(),
          read_execution_status(from.getStatus()),
          from.getNumber(),
          from.getVersion(),
          from.getQueuedAt(),
          from.getStartedAt(),
          from.getUpdatedAt(),
          from.getTimeoutAt(),
          from.getTimerAt(),
          read_pairs(from.getDetails(), in),
          read_elements(from.getEarlier(), in,
                        [&in](device_wire::FailedAttempt::Reader attempt) {
                          return devices::failed_attempt{
                            read_execution_status(attempt.getStatus()),
                            attempt.getEndedAt(),
                            read_pairs(attempt.getDetails(), in)};
                        })};
}

std::size_t device_words(const devices::job_progress& x) {
  return words_with(list_words<device_wire::StageCounts>(x.stages), x.cursor)
         + x.stages.size() * devices::execution_status_count;
}

void write_device_part(device_wire::JobProgress::Builder to,
                       const devices::job_progress& x) {
  to.setRevision(x.revision);
  to.setCursor(as_data(x.cursor));
  to.setQueuedCanceledAt(x.cancellation.queued_at_ms);
  to.setRunningCanceledAt(x.cancellation.running_at_ms);
  to.setHasEagerRoster(x.has_eager_roster);
  write_each(to.initStages(size_of(x.stages)), x.stages,
             [](device_wire::StageCounts::Builder at,
                const devices::stage_counts& stage) {
               auto counts = at.initByStatus(size_of(stage.by_status));
               for (unsigned i = 0; i < counts.size(); ++i)
                 counts.set(i, stage.by_status[i]);
               at.setRetries(stage.retries);
               at.setRetrying(stage.retrying);
             });
}

devices::job_progress read_device_part(device_wire::JobProgress::Reader from,
                                       const source& in) {
  const auto read_stage = [](device_wire::StageCounts::Reader one) {
    devices::stage_counts stage;
    const auto counts = one.getByStatus();
    if (counts.size() != stage.by_status.size())
      throw record_error{"a stage of a job has the wrong number of counts"};
    for (unsigned i = 0; i < counts.size(); ++i)
      stage.by_status[i] = counts[i];
    stage.retries = one.getRetries();
    stage.retrying = one.getRetrying();
    return stage;
  };
  return {from.getRevision(),
          string_of(from.getCursor()),
          read_elements(from.getStages(), in, read_stage),
          {from.getQueuedCanceledAt(), from.getRunningCanceledAt()},
          from.getHasEagerRoster()};
}

std::size_t device_words(const file_part& x) { return words_with(0, x.bytes); }

void write_device_part(device_wire::FilePart::Builder to, const file_part& x) {
  to.setBytes(as_data(x.bytes));
}

file_part read_device_part(device_wire::FilePart::Reader from, const source&) {
  return {string_of(from.getBytes())};
}

} // namespace

std::string device_row_key(std::uint16_t shard, std::string_view key) {
  // The start of the log has the mark 1, and the cluster metadata 2.
  constexpr std::uint8_t device_mark = 3;
  return storage::key_of(shard, device_mark).append(key);
}

template <class Row>
std::string encode_device_row(const Row& row) {
  using root = typename stored_as<Row>::type;
  flat_builder built{1 + words_of<root> + device_words(row)};
  write_device_part(built.initRoot<root>(), row);
  return built.take();
}

template <class Row>
Row decode_device_row(std::string_view value) {
  using root = typename stored_as<Row>::type;
  static constexpr time_base unused_times{time_point{}, 0};
  return read_record<root>(bytes_of(value), unused_times,
                           [](typename root::Reader from, const source& in) {
                             return read_device_part(from, in);
                           });
}

devices::device decode_device_outline(std::string_view value) {
  static constexpr time_base unused_times{time_point{}, 0};
  return read_record<device_wire::Device>(
    bytes_of(value), unused_times,
    [](device_wire::Device::Reader from, const source& in) {
      const auto settings = from.getSettings();
      devices::device outline;
      outline.settings.kind = string_of(settings.getKind());
      outline.settings.group = string_of(settings.getGroup());
      outline.settings.tenant = string_of(settings.getTenant());
      outline.open_jobs = read_strings(from.getOpenJobs(), in);
      return outline;
    });
}

#define TROUPE_DEVICE_ROW(Row)                                                 \
  template std::string encode_device_row(const Row&);                          \
  template Row decode_device_row(std::string_view);
TROUPE_DEVICE_ROW(devices::device)
TROUPE_DEVICE_ROW(devices::device_counts)
TROUPE_DEVICE_ROW(devices::device_totals)
TROUPE_DEVICE_ROW(devices::kind_policy)
TROUPE_DEVICE_ROW(devices::receipt)
TROUPE_DEVICE_ROW(devices::waiting_receipts)
TROUPE_DEVICE_ROW(devices::shadow)
TROUPE_DEVICE_ROW(devices::execution)
TROUPE_DEVICE_ROW(devices::job_plan)
TROUPE_DEVICE_ROW(devices::job_progress)
TROUPE_DEVICE_ROW(devices::roster_entry)
TROUPE_DEVICE_ROW(devices::timeline_event)
TROUPE_DEVICE_ROW(file_part)
#undef TROUPE_DEVICE_ROW

void check_device_row(std::string_view key, std::string_view value) {
  using devices::row_kind;
  switch (static_cast<row_kind>(key.empty() ? '\0' : key.front())) {
  case row_kind::device:
    if (decode_device_row<devices::device>(value).name
        != devices::last_part(key))
      throw record_error{"the key is not that of the device"};
    return;
  case row_kind::shadow:
    decode_device_row<devices::shadow>(value);
    return;
  case row_kind::execution:
    decode_device_row<devices::execution>(value);
    return;
  case row_kind::receipt:
    if (decode_device_row<devices::receipt>(value).asked.id.text()
        != devices::last_part(key))
      throw record_error{"the key is not that of the receipt"};
    return;
  case row_kind::waiting_receipts:
    decode_device_row<devices::waiting_receipts>(value);
    return;
  case row_kind::receipt_index:
  case row_kind::group_index:
  case row_kind::kind_index:
  case row_kind::online_index:
  case row_kind::expiry_index:
  case row_kind::execution_index:
    if (!value.empty())
      throw record_error{"the row of an index has a value"};
    return;
  case row_kind::receipt_count:
  case row_kind::group_counts:
  case row_kind::kind_counts:
  case row_kind::pair_counts:
    decode_device_row<devices::device_counts>(value);
    return;
  case row_kind::kind_policy:
    decode_device_row<devices::kind_policy>(value);
    return;
  case row_kind::job_plan:
    decode_device_row<devices::job_plan>(value);
    return;
  case row_kind::job_progress:
    decode_device_row<devices::job_progress>(value);
    return;
  case row_kind::roster_entry:
    decode_device_row<devices::roster_entry>(value);
    return;
  case row_kind::file_part:
    decode_device_row<file_part>(value);
    return;
  case row_kind::timeline:
    decode_device_row<devices::timeline_event>(value);
    return;
  case row_kind::totals:
    decode_device_row<devices::device_totals>(value);
    return;
  }
  throw record_error{"it is a kind of row that this version does not know"};
}

} // namespace troupe::shard
