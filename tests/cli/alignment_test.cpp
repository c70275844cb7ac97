// Shards that lag unequally: what `troupe data check` finds in them, and what a
// recovery repairs. A shard lags if it misses a command that the others get.

#include "actors/shards/backup/offline_shards.hpp"
#include "cli/data_check.hpp"
#include "cluster/members/shard_alignment.hpp"
#include "devices/changes.hpp"
#include "devices/file_record.hpp"
#include "devices/job.hpp"
#include "devices/row_keys.hpp"
#include "protocol/origin.hpp"
#include "server/backup/metadata_readers.hpp"
#include "server/backup/separation.hpp"
#include "shard/devices/device_codec.hpp"
#include "shard/state/shard_reader.hpp"
#include "shard/streams/stream_codec.hpp"
#include "shard/streams/stream_rollbacks.hpp"
#include "storage/keys.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/test/unit_test.hpp>

#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <utility>

BOOST_AUTO_TEST_SUITE(alignment_test)

namespace actors = troupe::actors;
namespace devices = troupe::devices;
namespace protocol = troupe::protocol;
namespace server = troupe::server;
namespace shard = troupe::shard;
using devices::row_kind;
using shard::mismatch;
using shard::row_family;

namespace {

constexpr std::uint16_t shard_count = 4;
constexpr std::uint16_t metadata = shard::shared_records::shard;
constexpr std::uint16_t ahead = 1;
constexpr std::uint16_t behind = 2;
/// The metadata of these tests never reaches this revision by itself.
constexpr std::uint64_t lost_revision = 5'000;

std::string name_in(std::uint16_t number, std::string name) {
  while (shard::shard_of(name, shard_count) != number)
    name += 'x';
  return name;
}

shard::subscription_record filter_of(const std::string& filter,
                                     const std::string& share_name = {}) {
  shard::subscription_record made;
  made.share_name = share_name;
  made.filter = filter;
  made.options.maximum_qos = protocol::qos::at_least_once;
  return made;
}

/// The data directory of a stopped node, whose clock stands still.
class stopped_node {
public:
  stopped_node() {
    options_.actors.shards = shard_count;
    options_.storage.emplace();
    options_.storage->directory = directory_.path();
    options_.storage->cache_bytes = std::size_t{1} << 20;
    options_.world.wall_ms = [] { return std::int64_t{1'767'225'600'000}; };
    open();
    shard::applied_row counters;
    counters.now = times().from_stored(options_.world.wall_ms());
    counters.version = troupe::base::newest_cluster_version;
    for (std::uint16_t number = 0; number < shard_count; ++number)
      shards_->set_applied(number, counters);
  }

  // ---- changes --------------------------------------------------------------

  void apply(std::uint16_t number, shard::command&& command) {
    std::vector<shard::command> commands;
    commands.push_back(std::move(command));
    shards_->apply(number, std::move(commands));
  }
  template <class Change>
  void change(std::uint16_t number, Change what) {
    apply(number, shard::device_command{std::make_shared<const devices::change>(
                    devices::change{std::move(what)})});
  }
  /// Returns the record's revision.
  std::uint64_t put_record(const std::string& key, const std::string& value) {
    apply(metadata, shard::put_record_command{key, value,
                                              shard::put_record_command::any});
    return record(key).revision;
  }

  /// Empties the outboxes. The shard `lagging` gets none of their commands.
  void forward_all(std::optional<std::uint16_t> lagging = std::nullopt) {
    struct outbox final : shard::row_target {
      std::vector<std::pair<std::uint16_t, shard::forward_command>> all;
      void load_outbox(std::uint16_t to, shard::forward_command&& x) override {
        all.emplace_back(to, std::move(x));
      }
    };
    for (std::uint16_t from = 0; from < shard_count; ++from) {
      outbox found;
      shards_->scan(row_family::outbox, from, found);
      for (const auto& sent : found.all) {
        if (lagging != sent.first)
          apply(sent.first, sent.second);
        apply(from, shard::forwarded_command{sent.first, sent.second.sequence});
      }
    }
  }

  /// Changes only the session's shard, until `forward_all`.
  void subscribe(const std::string& client_id,
                 const shard::subscription_record& subscription) {
    const auto number = shard::shard_of(client_id, shard_count);
    shard::claim_command claim;
    claim.client_id = client_id;
    claim.clean_start = false;
    claim.expiry_interval = 3'600;
    apply(number, std::move(claim));
    shard::subscribe_command command;
    command.client_id = client_id;
    command.epoch = session(client_id).epoch;
    command.subscription = subscription;
    apply(number, std::move(command));
  }
  /// Changes only a topic shard.
  void hold(std::uint16_t number, const std::string& client_id,
            const shard::subscription_record& subscription) {
    apply(number, shard::hold_command{client_id, subscription, true, {}, 0});
  }

  protocol::message_ptr message_to(const std::string& topic) const {
    protocol::message_options made;
    made.topic = topic;
    made.qos = protocol::qos::at_least_once;
    made.received_at = shards_->applied(metadata).now;
    return protocol::message::make(made);
  }

  // ---- rows -----------------------------------------------------------------

  shard::shared_record record(const std::string& key) const {
    struct found_record final : shard::row_target {
      shard::shared_record stored;
      void load_record(std::string&&, shard::shared_record&& x) override {
        stored = std::move(x);
      }
    } found;
    shards_->read(row_family::applied, metadata,
                  shard::record_key(metadata, key), found);
    return found.stored;
  }
  shard::session_row session(const std::string& client_id) const {
    const auto number = shard::shard_of(client_id, shard_count);
    shard::last_row found;
    shards_->read(row_family::session, number,
                  shard::session_key(number, client_id), found);
    return found.session.value();
  }
  std::optional<std::string> stored_value(const std::string& key) const {
    return shard::stored_rows{shards_->disk().state()}.get(row_family::applied,
                                                           key);
  }
  template <class Row>
  std::optional<Row> row(std::uint16_t number, const std::string& key) const {
    const auto value = stored_value(shard::device_row_key(number, key));
    if (!value)
      return std::nullopt;
    return shard::decode_device_row<Row>(*value);
  }
  /// The number of each client's subscriptions in a topic shard.
  std::map<std::string, int> holders(std::uint16_t number) const {
    struct found_holders final : shard::row_target {
      std::map<std::string, int> counts;
      void load_holder(const std::string& client_id, std::uint32_t,
                       const shard::holder_row&) override {
        ++counts[client_id];
      }
    } found;
    shards_->scan(row_family::holder, number, found);
    return found.counts;
  }

  // ---- the commands ---------------------------------------------------------

  shard::mismatch_report scan(std::size_t filter_bytes_max = 1'000'000) const {
    shard::mismatch_scan_options how;
    how.shards = shard_count;
    how.readers = server::make_metadata_readers();
    how.filter_bytes_max = filter_bytes_max;
    shard::repair_target ignored;
    return shard::find_mismatches(shard::stored_rows{shards_->disk().state()},
                                  how, ignored);
  }

  troupe::cli::data_findings check() {
    shards_.reset();
    auto found = troupe::cli::check_databases(
      troupe::cli::databases{directory_.path(), nullptr});
    open();
    return found;
  }

  /// Aligns the shards. A check has to find the same before, and nothing after.
  shard::mismatch_report align() {
    const auto found = scan();
    auto report = troupe::cluster::members::align_shards(
      *shards_, server::make_metadata_readers());
    for (const auto kind : report.repaired.kinds())
      BOOST_TEST(found.count(kind) == report.repaired.count(kind));
    const auto afterwards = check();
    for (const auto& line : afterwards.problems)
      BOOST_ERROR(line);
    for (const auto& line : afterwards.notes)
      BOOST_ERROR(line);
    return std::move(report.repaired);
  }

  server::separation_report separate(server::separation_kind kind) {
    shards_.reset();
    const auto report = server::separate(options_, kind);
    open();
    return report;
  }

private:
  void open() { shards_ = std::make_unique<actors::offline_shards>(options_); }
  const shard::time_base& times() const { return shards_->disk().times(); }

  troupe::test::temporary_directory directory_;
  actors::node_options options_;
  std::unique_ptr<actors::offline_shards> shards_;
};

struct node_with_devices : stopped_node {
  node_with_devices() { put_kind("atm", 60); }

  /// Writes only the record. Returns the copy that the shards should have.
  devices::kind_policy put_kind(const std::string& name,
                                std::uint32_t missing_after_s) {
    devices::device_kind kind;
    kind.name = name;
    kind.missing_after_s = missing_after_s;
    return {name, put_record(devices::kind_key(name), devices::to_record(kind)),
            missing_after_s};
  }
  devices::kind_policy kind_in(std::uint16_t number,
                               const std::string& name) const {
    return row<devices::kind_policy>(
             number, devices::row_key(row_kind::kind_policy, name))
      .value();
  }

  /// Returns its name, which is in the shard `ahead`.
  std::string add_device(const std::string& prefix,
                         const std::string& kind = "atm",
                         const std::string& group = {}) {
    devices::put_devices put;
    put.items.push_back({name_in(ahead, prefix), 0, 0, {kind, group}});
    change(ahead, put);
    return put.items.front().name;
  }
  devices::device device(const std::string& name) const {
    return row<devices::device>(ahead, devices::row_key(row_kind::device, name))
      .value();
  }

  /// Writes only the record, and sets the job's revision.
  void put_job(devices::job& subject) {
    subject.revision = put_record(devices::job_record_key(subject.id),
                                  devices::to_record(subject));
  }
  devices::job job(const std::string& id) const {
    const auto stored = record(devices::job_record_key(id));
    return devices::job_from_record(stored.value, stored.revision).value();
  }
  /// Gives the device's shard the job's plan and an execution.
  void queue(const devices::job& subject, const std::string& name) {
    change(ahead, devices::put_job{devices::to_plan(subject)});
    change(ahead, devices::queue_executions{subject.id, 0, "", "1 0 ", {name}});
    BOOST_TEST_REQUIRE(device(name).open_jobs.size() == 1U);
  }
  std::optional<devices::job_plan> plan(const std::string& id) const {
    return row<devices::job_plan>(ahead,
                                  devices::row_key(row_kind::job_plan, id));
  }
  std::optional<devices::execution> execution(const std::string& name,
                                              const std::string& id) const {
    return row<devices::execution>(
      ahead, devices::row_key(row_kind::execution, name, id));
  }
};

/// The client's session is in `ahead`, and has a message in `behind`.
struct node_with_receipt : stopped_node {
  node_with_receipt() {
    const auto topic = name_in(behind, "cmd");
    subscribe(client, filter_of(topic));
    forward_all();
    devices::tracking asked{id, {}, client};
    asked.retention_s = 60;
    asked.rows_max = 10;
    message = protocol::with_receipt_mark(*message_to(topic), {},
                                          devices::receipt_mark(asked));
    shard::publish_command publish;
    publish.message = message;
    publish.tracking = std::make_shared<const devices::tracking>(asked);
    apply(behind, std::move(publish));
    BOOST_TEST_REQUIRE(waiting().size() == 1U);
  }

  /// The session passes the message, and the topic's shard does not hear of it.
  void pass_message(bool keeps_it) {
    shard::checkpoint_command checkpoint;
    checkpoint.client_id = client;
    checkpoint.epoch = session(client).epoch;
    checkpoint.cursors.push_back({behind, receipt().sequence});
    if (keeps_it) {
      protocol::outbound sent;
      sent.message = message;
      sent.qos = protocol::qos::at_least_once;
      checkpoint.kept.emplace_back(std::move(sent), std::uint16_t{1}, false);
    }
    apply(ahead, std::move(checkpoint));
    forward_all(behind);
  }
  std::uint64_t session_cursor() const {
    return shard::sequence_of(session(client).record->cursors, behind);
  }
  devices::receipt receipt() const {
    return row<devices::receipt>(behind,
                                 devices::row_key(row_kind::receipt, id.text()))
      .value();
  }
  std::vector<devices::waiting_receipts::entry> waiting() const {
    return row<devices::waiting_receipts>(
             behind, devices::row_key(row_kind::waiting_receipts, client))
      .value_or(devices::waiting_receipts{})
      .entries;
  }

  const std::string client = name_in(ahead, "atm");
  const devices::receipt_id id{std::uint64_t{behind} << 48U, 7};
  protocol::message_ptr message;
};

devices::job job_named(const std::string& id) {
  devices::job made;
  made.id = id;
  made.target.kind = "atm";
  return made;
}

shard::stream_definition stream_named(const std::string& name,
                                      std::uint64_t id) {
  return {id, name, {}, name + "/#", 3'600'000, std::uint64_t{1} << 20U};
}

std::string list_of(const std::vector<shard::stream_definition>& streams) {
  return shard::encode_stream_part(streams);
}

} // namespace

// ---- subscriptions ----------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(topic_shards_follow_the_sessions, stopped_node) {
  // Some names begin others, and the orphans lie before, between and behind.
  std::map<std::string, int> expected;
  for (const std::string client_id : {"b", "b/1", "bb", "c", "d", "e"}) {
    subscribe(client_id, filter_of("cmd/" + client_id + "/#"));
    subscribe(client_id, filter_of("all/+", "crew"));
    expected[client_id] = 2;
  }
  forward_all();
  for (const std::string client_id : {"b", "b0", "e", "f"}) {
    subscribe(client_id, filter_of("late/#"));
    ++expected[client_id];
  }
  forward_all(behind);
  for (const std::string client_id : {"a", "b/", "c", "z"})
    hold(ahead, client_id, filter_of("lost/#"));
  auto other_qos = filter_of("cmd/d/#");
  other_qos.options.maximum_qos = protocol::qos::exactly_once;
  hold(ahead, "d", other_qos);

  // With little memory, each topic shard takes a pass of its own.
  BOOST_TEST(scan(1).count(mismatch::missing_subscription) == 5U);
  BOOST_TEST(scan(1).count(mismatch::orphaned_subscription) == 4U);
  const auto repaired = align();
  BOOST_TEST(repaired.count(mismatch::missing_subscription) == 5U);
  BOOST_TEST(repaired.count(mismatch::orphaned_subscription) == 4U);
  for (std::uint16_t number = 0; number < shard_count; ++number)
    BOOST_TEST((holders(number) == expected), "shard " << number);
}

BOOST_FIXTURE_TEST_CASE(a_check_fails_only_if_no_command_is_under_way,
                        stopped_node) {
  hold(ahead, std::string{shard::declared_holder}, filter_of("a/#", "crew"));
  subscribe("reader", filter_of("b/#"));
  BOOST_TEST(check().problems.empty());
  forward_all();
  BOOST_TEST(scan().kinds().empty());
  hold(ahead, "nobody", filter_of("b/#"));
  const auto found = check();
  BOOST_TEST_REQUIRE(found.problems.size() == 1U);
  BOOST_TEST(found.problems.front()
             == "the shards disagree: subscriptions in a topic shard that no "
                "session has: 1 (nobody)");
}

// ---- kinds and devices ------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(each_shard_gets_the_kind_of_the_metadata,
                        node_with_devices) {
  devices::device_kind kind;
  kind.name = "atm";
  kind.missing_after_s = 30;
  kind.reported_schema = "cash";
  put_record(devices::kind_key("atm"), devices::to_record(kind));
  const auto revision =
    put_record("sinks/schema/cash",
               R"({"settings":{"type":"json","source":"{}"},"files":[],)"
               R"("created":1,"modified":1})");
  const devices::kind_policy wanted{"atm", revision, 30, "{}"};
  change(metadata, devices::put_kind{wanted});
  change(ahead, devices::put_kind{{"atm", lost_revision, 90}});
  BOOST_TEST(align().count(mismatch::kind_copy) == shard_count - 1U);
  for (std::uint16_t number = 0; number < shard_count; ++number)
    BOOST_TEST((kind_in(number, "atm") == wanted), "shard " << number);
}

BOOST_FIXTURE_TEST_CASE(a_lost_kind_can_be_created_again, node_with_devices) {
  change(ahead, devices::put_kind{{"screen", lost_revision, 90}});
  align();
  change(ahead, devices::put_kind{put_kind("screen", 5)});
  BOOST_TEST(kind_in(ahead, "screen").missing_after_s == 5U);
}

BOOST_FIXTURE_TEST_CASE(a_restore_uses_no_revision_again, node_with_devices) {
  separate(server::separation_kind::restore);
  BOOST_TEST(put_kind("screen", 5).revision > lost_revision);
}

BOOST_FIXTURE_TEST_CASE(a_device_without_its_kind_or_group_is_disabled,
                        node_with_devices) {
  put_record(devices::group_key("100000001"),
             devices::to_record(devices::device_group{"100000001", 0, "east"}));
  const auto whole = add_device("whole", "atm", "100000001");
  const auto ungrouped = add_device("ungrouped");
  const auto without_kind = add_device("kind", "screen");
  const auto without_group = add_device("group", "atm", "100000002");
  BOOST_TEST(align().count(mismatch::device) == 2U);
  BOOST_TEST(device(whole).settings.enabled);
  BOOST_TEST(device(ungrouped).settings.enabled);
  for (const auto& name : {without_kind, without_group}) {
    BOOST_TEST(!device(name).settings.enabled);
    BOOST_TEST((device(name).timeline != devices::timeline_counts{}));
  }
  const auto totals =
    row<devices::device_totals>(ahead, devices::row_key(row_kind::totals));
  BOOST_TEST(totals.value().counts.disabled == 2U);
}

// ---- jobs -------------------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(executions_without_their_job_are_canceled,
                        node_with_devices) {
  auto lost = job_named("lost");
  lost.revision = lost_revision;
  queue(lost, add_device("a"));
  // The shard has missed the end of this job,
  auto ended = job_named("ended");
  put_job(ended);
  queue(ended, add_device("b"));
  ended.state = devices::job_state::canceled;
  ended.final_counts.emplace(ended.stages.size());
  put_job(ended);
  // and that another job has taken this ID.
  auto replaced = job_named("replaced");
  put_job(replaced);
  queue(replaced, add_device("c"));
  replaced.document = R"({"version":2})";
  put_job(replaced);

  BOOST_TEST(align().count(mismatch::execution) == 3U);
  for (const auto* prefix : {"a", "b", "c"})
    BOOST_TEST(device(name_in(ahead, prefix)).open_jobs.empty());
  BOOST_TEST((!plan("lost") && !execution(name_in(ahead, "a"), "lost")));
  BOOST_TEST((execution(name_in(ahead, "b"), "ended").value().status
              == devices::execution_status::canceled));
  BOOST_TEST(
    (!plan("replaced") && !execution(name_in(ahead, "c"), "replaced")));
}

BOOST_FIXTURE_TEST_CASE(a_derived_cancellation_outlasts_a_recovery,
                        node_with_devices) {
  const auto cancel = [this](devices::job subject, const std::string& name) {
    put_job(subject);
    queue(subject, name);
    subject.state = devices::job_state::canceled;
    ++subject.revision;
    change(ahead, devices::put_job{devices::to_plan(subject)});
    return subject;
  };
  const auto waiting = add_device("a");
  auto ended = cancel(job_named("ended"), waiting);
  ended.final_counts.emplace(ended.stages.size());
  put_job(ended);
  const auto forgotten = add_device("b");
  cancel(job_named("lost"), forgotten); // Its record is still running.

  BOOST_TEST(align().count(mismatch::execution) == 0U);
  BOOST_TEST(device(waiting).open_jobs.size() == 1U); // It is not rewritten.
  BOOST_TEST((execution(forgotten, "lost").value().status
              == devices::execution_status::canceled));
  const auto progress = row<devices::job_progress>(
    ahead, devices::row_key(row_kind::job_progress, "lost"));
  BOOST_TEST((progress.value().cancellation == devices::job_cancellation{}));
}

BOOST_FIXTURE_TEST_CASE(a_job_is_paused_and_needs_its_approval_again,
                        node_with_devices) {
  auto recorded = job_named("fw");
  recorded.approval.status = devices::approval_status::approved;
  recorded.approval.approved_by = "user checker";
  put_job(recorded);
  auto later = recorded;
  later.revision = lost_revision;
  later.retries = 3;
  const auto name = add_device("a");
  queue(later, name);

  BOOST_TEST(align().count(mismatch::job_copy) == 1U);
  BOOST_TEST(plan("fw").value().retries == 0U);
  BOOST_TEST(separate(server::separation_kind::recovery).paused_jobs == 1U);
  BOOST_TEST(job("fw").awaits_approval());
  BOOST_TEST((plan("fw") == devices::to_plan(job("fw"))));
  BOOST_TEST((plan("fw").value().state == devices::job_state::paused));
  BOOST_TEST(device(name).open_jobs.size() == 1U);
}

// ---- firmware files ---------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(only_complete_files_and_their_parts_remain,
                        node_with_devices) {
  const auto shard_of_part = [](const std::string& id, std::uint32_t index) {
    return static_cast<std::uint16_t>((shard::shard_of(id, shard_count) + index)
                                      % shard_count);
  };
  const auto put_parts = [&](const std::string& id, std::uint32_t count) {
    for (std::uint32_t index = 0; index < count; ++index)
      change(shard_of_part(id, index),
             devices::put_file_part{id, index, std::string{"bytes"}});
  };
  const auto has_part = [&](const std::string& id, std::uint32_t index) {
    return row<shard::file_part>(shard_of_part(id, index),
                                 devices::file_part_key(id, index))
      .has_value();
  };
  const auto key_of = [](const std::string& name) {
    return std::string{devices::file_records} + name;
  };
  for (const std::string name : {"whole", "cut"}) {
    devices::file_record stored;
    stored.file = devices::firmware_file{
      {name, name + "1", "key"}, {}, 2 * devices::file_part_bytes + 1};
    stored.unused.push_back({name + "0", 1});
    put_record(key_of(name), devices::print_file_record(stored));
    auto user = job_named(name);
    user.files.push_back(stored.file->link);
    put_job(user);
  }
  put_parts("whole1", 3);
  put_parts("whole0", 2); // Its shard has missed the erasure of the last one.
  put_parts("cut1", 2);
  put_parts("unknown", 2);

  const auto repaired = align();
  BOOST_TEST(repaired.describe_repair(mismatch::file)
             == "incomplete firmware files that were discarded: 1 (cut)");
  BOOST_TEST(repaired.count(mismatch::file_part) == 3U);
  BOOST_TEST((has_part("whole1", 2) && has_part("whole0", 0)));
  BOOST_TEST((!has_part("whole0", 1) && !has_part("unknown", 0)));
  const auto cut =
    devices::parse_file_record("cut", record(key_of("cut")).value);
  BOOST_TEST(
    (!cut.file && cut.unused.back() == devices::unused_file_parts{"cut1", 3}));
  BOOST_TEST((job("cut").state == devices::job_state::aborted));
  BOOST_TEST((job("whole").state == devices::job_state::running));
}

// ---- receipts ---------------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(a_message_whose_report_is_lost_is_sent_again,
                        node_with_receipt) {
  BOOST_TEST(scan().kinds().empty());
  pass_message(false);
  BOOST_TEST(align().count(mismatch::receipt) == 1U);
  BOOST_TEST(session_cursor() < receipt().sequence);
  BOOST_TEST(receipt().is_waiting());
}

BOOST_FIXTURE_TEST_CASE(a_message_that_its_session_keeps_is_not_sent_twice,
                        node_with_receipt) {
  pass_message(true);
  BOOST_TEST(align().count(mismatch::receipt) == 1U);
  BOOST_TEST(session_cursor() == receipt().sequence);
  BOOST_TEST(waiting().at(0).sequence
             == devices::waiting_receipts::kept_by_session);
}

BOOST_FIXTURE_TEST_CASE(a_receipt_ends_if_its_session_has_lost_the_message,
                        node_with_receipt) {
  devices::report_receipts reports{client};
  reports.items.push_back({id, devices::receipt_report::kind::kept});
  change(behind, reports);
  BOOST_TEST(align().count(mismatch::receipt) == 1U);
  BOOST_TEST((receipt().state == devices::receipt_state::discarded));
  BOOST_TEST(waiting().empty());
}

BOOST_FIXTURE_TEST_CASE(a_receipt_waits_for_a_report_that_is_under_way,
                        node_with_receipt) {
  using kind = devices::receipt_report::kind;
  const auto report_of = [this](kind what) {
    devices::report_receipts reports{client};
    reports.items.push_back({id, what});
    return reports;
  };
  change(behind, report_of(kind::kept));
  change(ahead, report_of(kind::acknowledged));
  BOOST_TEST(align().count(mismatch::receipt) == 0U);
  BOOST_TEST(receipt().is_waiting());
  forward_all();
  BOOST_TEST((receipt().state == devices::receipt_state::acknowledged));
}

// ---- streams ----------------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(each_shard_gets_the_streams_of_the_metadata,
                        stopped_node) {
  const std::string key{shard::streams_record};
  put_record(key, list_of({stream_named("kept", 1)}));
  forward_all(behind);
  apply(ahead,
        shard::put_record_command{
          key, list_of({stream_named("kept", 1), stream_named("lost", 2)}),
          shard::put_record_command::any});
  BOOST_TEST(align().describe_repair(mismatch::stream)
             == "copies of streams that were created, changed or deleted: 2 "
                "(kept, lost)");
  BOOST_TEST(stored_value(shard::stream_key(behind, 1)).has_value());
  BOOST_TEST(!stored_value(shard::stream_key(ahead, 2)).has_value());
}

BOOST_FIXTURE_TEST_CASE(an_old_cursor_ends_between_old_and_new_messages,
                        stopped_node) {
  put_record(std::string{shard::streams_record},
             list_of({stream_named("plant", 1)}));
  forward_all();
  // Returns the message's position.
  const auto publish_in = [this](std::uint16_t number) {
    shard::publish_command publish;
    publish.message = message_to(name_in(number, "plant/a"));
    apply(number, std::move(publish));
    return shard::decode_stream_row(
             stored_value(shard::stream_key(number, 1)).value())
      .last;
  };
  publish_in(ahead);
  const auto survivor = publish_in(ahead);
  align();
  const shard::stream_rollbacks rollbacks{
    record(std::string{shard::stream_rollbacks::record_key}).value};
  BOOST_TEST(survivor <= rollbacks.position_max(0));
  BOOST_TEST(publish_in(behind) > rollbacks.position_max(0));
}

BOOST_AUTO_TEST_SUITE_END()
