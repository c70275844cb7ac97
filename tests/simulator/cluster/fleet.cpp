#include "tests/simulator/cluster/fleet.hpp"

#include "actors/devices/job_store.hpp"
#include "actors/devices/presence_log.hpp"
#include "actors/devices/receipt_store.hpp"
#include "actors/operations/outside_messages.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/reactor.hpp"
#include "base/task_epoch.hpp"
#include "devices/catalog.hpp"
#include "devices/topics.hpp"
#include "protocol/origin.hpp"

#include <boost/json/parse.hpp>

#include <algorithm>
#include <numeric>
#include <utility>

namespace troupe::simulator {

namespace {

constexpr const char* fleet_kind = "atm";
constexpr std::size_t fleet_jobs_max = 4;
constexpr std::size_t spare_devices = 6;
/// One page has all receipts of a device.
constexpr std::uint64_t command_calls_max = 200;
/// A blocked call fails after this time, so that it delays no fault for long.
/// It must suffice for all reads of `inspect`.
constexpr milliseconds call_timeout{2'000};

} // namespace

fleet::fleet(random_source& random, history& seen, trace& notes, nodes& cluster,
             std::function<bool()> work)
  : draws(random),
    seen_(seen),
    notes_(notes),
    nodes_(cluster),
    work_(std::move(work)) {
  for (const bool is_durable : {true, false})
    for (const bool has_exact_filters : {true, false}) {
      names_.push_back("atm-" + std::to_string(names_.size()));
      devices_.push_back(std::make_unique<model_device>(
        random, seen, notes,
        device_shape{names_.back(), is_durable, has_exact_filters}));
    }
  names_.reserve(names_.size() + spare_devices);
  for (std::size_t i = 0; i < spare_devices; ++i)
    names_.push_back("spare-" + std::to_string(i));
}

bool fleet::pump() {
  bool moved = false;
  for (auto& device : devices_)
    moved |= device->pump();
  return moved;
}

void fleet::cut(std::uint32_t node) {
  for (auto& device : devices_)
    if (device->is_open() && device->node() == node)
      device->drop();
}

std::optional<std::uint32_t> fleet::draw_node() {
  std::vector<std::uint32_t> serving;
  for (std::uint32_t i = 0; i < nodes_.size(); ++i)
    if (nodes_.runs(i) && nodes_.listens(i)
        && (!is_registered_ || state_of(i).has_devices.load()))
      serving.push_back(i);
  if (serving.empty())
    return std::nullopt;
  return serving[one_of(static_cast<std::uint32_t>(serving.size()))];
}

void fleet::call(bool is_impatient, const std::function<void()>& blocking) {
  const base::task_epoch task;
  const auto deadline = nodes_.elapsed() + call_timeout;
  nodes_.run_blocking(blocking, [&] {
    if (!seen_.sound() || (is_impatient && chance(1)))
      return false;
    if (work_())
      return true;
    if (nodes_.elapsed() >= deadline)
      return false;
    nodes_.pass(deadline - nodes_.elapsed());
    seen_.time = nodes_.elapsed();
    return true;
  });
}

// ---- events ----------------------------------------------------------------

void fleet::act() {
  auto& device = *devices_[one_of(static_cast<std::uint32_t>(devices_.size()))];
  if (is_registered_ && chance(40))
    send_command(device);
  if (is_registered_ && chance(75))
    return device_acts(device);
  const auto node = draw_node();
  if (!node)
    return;
  const auto dice = one_of(100);
  notes_.note("the operator acts on node " + std::to_string(*node + 1));
  call(true, [&] {
    auto& state = state_of(*node);
    if (!is_registered_)
      register_devices(state);
    else if (dice < 8 || jobs_.empty())
      create_job(state);
    else if (dice < 45)
      run_tasks(*node);
    else if (dice < 55)
      repeat_queueing(state);
    else if (dice < 85)
      change_shadow(state, device);
    else if (read_shadow(state, device))
      inspect_receipts(state, device); // They may still be waiting.
  });
}

void fleet::come(model_device& device) {
  if (const auto node = draw_node()) {
    auto& on = nodes_.on(*node);
    device.connect(on.attach(one_of(static_cast<std::uint32_t>(on.reactors()))),
                   *node);
  }
}

void fleet::device_acts(model_device& device) {
  if (!device.is_open() || chance(8)) {
    come(device);
  } else if (chance(8)) {
    notes_.note(device.shape().name + " breaks");
    device.drop();
  }
  device.work(1 + one_of(6));
}

void fleet::send_command(model_device& device) {
  if (!device.shape().is_durable || !device.has_subscribed()
      || command_calls_ == command_calls_max)
    return;
  const auto node = draw_node();
  if (!node)
    return;
  const auto key = device.record().command_key(chance(50));
  // The payload shows which call has published, so the fingerprint lacks it.
  const auto payload = R"({"key":)" + std::to_string(key) + R"(,"call":)"
                       + std::to_string(++command_calls_) + '}';
  const auto& name = device.shape().name;
  const auto topic = std::string{devices::things_prefix} + name + "/command";
  notes_.note("node " + std::to_string(*node + 1) + " gets " + payload + " for "
              + name);
  devices::tracking asked;
  asked.id = {std::uint64_t{state_of(*node).shard_of_topic(topic)} << 48U
                | static_cast<unsigned char>(name.back()),
              key};
  asked.client_id = name;
  asked.fingerprint = 1;
  asked.retention_s = 86'400;
  asked.rows_max = command_calls_max;
  auto& on = *state_of(*node).reactors.front();
  on.post([&on, topic, payload,
           tracking = std::make_shared<const devices::tracking>(asked)] {
    // A new origin has a random serial, so a seed would not repeat exactly.
    const auto origin = protocol::encode_origin({.client_id = "operator"});
    protocol::message_options made;
    made.topic = topic;
    made.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()),
                    payload.size()};
    made.qos = protocol::qos::at_least_once;
    made.received_at = on.shared().as_stored(on.now());
    made.origin = origin;
    actors::publish_outside(on, protocol::message::make(made), 0, {}, 0, false,
                            false, tracking);
  });
}

// ---- what blocks -----------------------------------------------------------

void fleet::register_devices(actors::shared_state& node) {
  if (node.records
        .put_and_wait(devices::kind_key(fleet_kind),
                      devices::to_record(devices::device_kind{fleet_kind}), 0)
        .what
      == actors::record_board::outcome::no_majority)
    return;
  const actors::device_store store{node};
  devices::device_write write;
  write.settings.kind = fleet_kind;
  // A readable secret has no random salt, so a seed repeats exactly.
  write.settings.credentials.push_back(
    {"1", devices::credential_type::signing_secret,
     std::string{device_secret}});
  std::vector<actors::shard_change> changes;
  changes.reserve(names_.size());
  for (const auto& name : names_) {
    write.name = name;
    devices::put_devices put;
    put.items.push_back(write);
    changes.emplace_back(store.shard_of(name), devices::change{std::move(put)});
  }
  const auto replies = store.apply_all(std::move(changes));
  is_registered_ =
    std::all_of(replies.begin(), replies.end(),
                [](const auto& reply) { return static_cast<bool>(reply); });
}

void fleet::create_job(actors::shared_state& node) {
  if (jobs_.size() == fleet_jobs_max)
    return;
  devices::job added;
  added.id = "job-" + std::to_string(jobs_.size());
  added.target.kind = fleet_kind;
  added.retries = 1;
  // With a rate, the controller proposes parts of a page under one cursor.
  added.per_minute = jobs_.size() % 2 == 0 ? 150 : 0;
  if (const auto created = actors::create_job(node, added);
      created || created.error().kind == base::error_kind::conflict)
    jobs_.push_back(added.id);
}

/// A deposed leader of shard 0 also runs them, until it learns of its
/// successor.
void fleet::run_tasks(std::uint32_t node) {
  for (auto tries = nodes_.size(); tries != 0; --tries) {
    if (nodes_.runs(node) && nodes_.listens(node) && nodes_.leads(node, 0))
      break;
    node = (node + 1) % nodes_.size();
  }
  auto& state = state_of(node);
  auto& tasks = tasks_[node];
  if (std::exchange(tasks.life, state.options.life) != state.options.life)
    tasks.jobs = std::make_unique<actors::job_driver>(state);
  const bool leads = nodes_.leads(node, 0);
  for (int steps = 0; steps < 4 && tasks.jobs->step(leads); ++steps) {
  }
  if (leads && !actors::release_lost_devices(state))
    notes_.note("the devices of dead nodes are not released yet");
}

/// The late command of a deposed controller names devices a second time.
void fleet::repeat_queueing(actors::shared_state& node) {
  const actors::device_store store{node};
  const auto job = jobs_[one_of(static_cast<std::uint32_t>(jobs_.size()))];
  const auto shard = static_cast<std::uint16_t>(
    one_of(static_cast<std::uint32_t>(store.shard_count())));
  const auto progress = store.progress(job)[shard];
  if (!progress || !*progress)
    return;
  const auto& cursor = (*progress)->cursor;
  devices::queue_executions again{job, 0, cursor, cursor};
  for (const auto& name : names_)
    if (store.shard_of(name) == shard)
      again.names.push_back(name);
  actors::propose_device_change(node, shard, {std::move(again)});
}

void fleet::change_shadow(actors::shared_state& node, model_device& device) {
  if (!device.has_subscribed()) // A durable session is owed every version.
    return;
  auto& record = device.record();
  const auto before = record.facts();
  const auto [write, state] = record.next_write("desired");
  const actors::device_store store{node};
  const auto reply =
    store.apply(store.shard_of(record.name()),
                {devices::call_shadow{
                  devices::shadow_topic(record.name(), {},
                                        devices::topic_kind::shadow_update),
                  R"({"state":)" + state + '}'}});
  if (!reply)
    return;
  notes_.note("the operator gets " + reply->document);
  if (reply->code != 200)
    return record.violated("refused", reply->document);
  record.updated(before, write,
                 boost::json::parse(reply->document)
                   .at("version")
                   .to_number<std::uint64_t>());
}

bool fleet::read_shadow(actors::shared_state& node, model_device& device) {
  auto& record = device.record();
  const auto before = record.facts();
  const auto found =
    actors::device_store{node}.find_shadows({record.name()}, {});
  if (!found)
    return false;
  const auto shadow = found->front().value_or(devices::shadow{0, "{}"});
  record.read(before, shadow.version,
              values_in(boost::json::parse(shadow.state)));
  return true;
}

// ---- when all is quiet -----------------------------------------------------

void fleet::check_quiet(const std::function<void(milliseconds)>& advance) {
  // A transient device that is away stays away, so it has to become offline.
  for (auto& device : devices_)
    if (is_registered_ && device->is_connected() && chance(50)) {
      come(*device);
      device->work(1 + one_of(6));
    }
  std::optional<complaint> open = complaint{"live", "no node serves devices"};
  for (int round = 0; open && round < 30 && seen_.sound(); ++round) {
    for (auto& device : devices_)
      if (is_registered_ && device->shape().is_durable && !device->is_open())
        come(*device);
    advance(1s);
    if (const auto node = draw_node()) {
      call(false, [&] { run_tasks(*node); });
      call(false, [&] { open = inspect(state_of(*node)); });
    }
  }
  if (open && seen_.sound())
    seen_.violated(open->invariant, open->text);
}

std::optional<fleet::complaint> fleet::inspect(actors::shared_state& node) {
  if (!is_registered_) {
    register_devices(node);
    return complaint{"live", "the devices cannot be registered"};
  }
  for (auto& device : devices_) {
    const auto& name = device->shape().name;
    if (!read_shadow(node, *device))
      return complaint{"live", "the shadow of " + name + " cannot be read"};
    if (device->is_open() != device->is_connected()
        || (device->shape().is_durable && !device->is_connected()))
      return complaint{"live", name + " is not served"};
    if (const auto text = device->missing_answer(); !text.empty())
      return complaint{"I1", std::string{name}.append(": ").append(text)};
    if (auto open = inspect_receipts(node, *device))
      return open;
  }
  for (const auto& job : jobs_)
    if (auto open = inspect_job(node, job))
      return open;
  return inspect_presence(node);
}

std::optional<fleet::complaint> fleet::inspect_job(actors::shared_state& node,
                                                   const std::string& job) {
  const actors::device_store store{node};
  std::uint64_t counted = 0;
  for (const auto& progress : store.progress(job))
    if (progress && *progress)
      for (const auto& stage : (*progress)->stages)
        counted = std::accumulate(stage.by_status.begin(),
                                  stage.by_status.end(), counted);
  if (counted != names_.size())
    return complaint{"D3", job + " counts " + std::to_string(counted)
                             + " executions for "
                             + std::to_string(names_.size()) + " devices"};
  std::vector<device_facts> before;
  before.reserve(devices_.size());
  for (auto& device : devices_)
    before.push_back(device->record().facts());
  const auto rows = store.find_executions(names_, job);
  if (!rows)
    return complaint{"live", rows.error().message};
  for (std::size_t i = 0; i < names_.size(); ++i) {
    const auto& row = (*rows)[i];
    if (!row)
      return complaint{"D3", names_[i] + " has no execution of " + job};
    if (i < devices_.size())
      devices_[i]->record().saw_execution(
        before[i], job, {row->number, row->version}, row->queued_at_ms / 1'000);
  }
  return std::nullopt;
}

/// A durable device acknowledges all that it gets, and no crash may hide that.
std::optional<fleet::complaint>
fleet::inspect_receipts(actors::shared_state& node, model_device& device) {
  auto& record = device.record();
  if (!device.shape().is_durable || command_calls_ == 0)
    return std::nullopt;
  const auto page = actors::scan_receipts(node, record.name(), {}, {},
                                          devices::change_items_max);
  if (!page)
    return complaint{"live", page.error().message};
  std::optional<complaint> open;
  if (page->rows.size() != record.commands_received())
    open = complaint{"D5", record.name() + " has got "
                             + std::to_string(record.commands_received())
                             + " commands, but has "
                             + std::to_string(page->rows.size()) + " receipts"};
  for (const auto& one : page->rows)
    if (one.state == devices::receipt_state::acknowledged)
      record.saw_acknowledged_receipt(one.asked.id.low);
    else
      open = complaint{"D5", record.name() + ": the receipt of command "
                               + std::to_string(one.asked.id.low) + " is "
                               + std::string{devices::name_of(one.state)}};
  return open;
}

std::optional<fleet::complaint>
fleet::inspect_presence(actors::shared_state& node) {
  const actors::device_store store{node};
  const auto rows = store.find_all(names_);
  const auto kinds = store.count_kinds({});
  if (!rows || !kinds)
    return complaint{"live", "the devices cannot be read"};
  devices::device_counts expected;
  for (std::size_t i = 0; i < names_.size(); ++i) {
    if (!(*rows)[i])
      return complaint{"D4", names_[i] + " does not exist"};
    const auto status = (*rows)[i]->presence.status;
    const bool is_connected =
      i < devices_.size() && devices_[i]->is_connected();
    if (is_connected != (status == devices::presence_status::online))
      return complaint{"D4",
                       names_[i]
                         + (is_connected ? " is connected, but not online"
                                         : " is online, but not connected")};
    ++expected.total;
    expected.online += is_connected ? 1 : 0;
    expected.offline += status == devices::presence_status::offline ? 1 : 0;
  }
  if (*kinds != actors::counts_by_name{{fleet_kind, expected}})
    return complaint{"D4", "the counts differ from the rows"};
  seen_.judged.presence += expected.online + expected.offline;
  return std::nullopt;
}

} // namespace troupe::simulator
