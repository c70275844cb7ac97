#include "tests/simulator/cluster/model_device.hpp"

#include "devices/topics.hpp"

#include <boost/json/parse.hpp>

#include <array>
#include <cerrno>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace troupe::simulator {

namespace {

constexpr auto device_protocol = protocol::protocol_version::mqtt_5_0;
constexpr std::uint32_t device_expiry_s = 86'400;
/// The tokens of requests stay below it.
constexpr std::uint16_t subscribe_identifier = 65'535;

protocol::bytes_view bytes_of_text(std::string_view text) {
  return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
}

std::string_view text_of_bytes(protocol::bytes_view bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

std::uint64_t number_at(const boost::json::object& object, const char* key) {
  return object.at(key).to_number<std::uint64_t>();
}

std::string text_at(const boost::json::object& object, const char* key) {
  return object.at(key).as_string().c_str();
}

} // namespace

shadow_values values_in(const boost::json::value& state) {
  shadow_values values;
  for (const auto* name : {"desired", "reported"})
    if (const auto* section = state.as_object().if_contains(name))
      for (const auto& entry : section->as_object())
        values[entry.key_c_str()] = entry.value().to_number<std::uint64_t>();
  return values;
}

model_device::model_device(random_source& random, history& seen, trace& notes,
                           const device_shape& shape)
  : draws(random),
    notes_(notes),
    shape_(shape),
    record_(seen, shape.name) {}

// ---- requests --------------------------------------------------------------

void model_device::work(std::uint32_t requests) {
  requests_left_ = requests;
  send_next_request();
}

void model_device::send_next_request() {
  if (!is_connected_ || !has_subscribed_ || !waiting_.empty()
      || requests_left_ == 0)
    return;
  --requests_left_;
  using answer = boost::json::object;
  const auto dice = one_of(100);
  if (dice < 35) {
    const auto next = record_.next_write("reported");
    ask(
      "shadow/update", R"(,"state":)" + next.second,
      [this, write = next.first](const answer& got, const device_facts& then) {
        record_.updated(then, write, number_at(got, "version"));
      },
      next.first);
  } else if (dice < 50) {
    ask("shadow/get", {}, [this](const answer& got, const device_facts& then) {
      record_.read(then, number_at(got, "version"), values_in(got.at("state")));
    });
  } else if (dice < 62) {
    ask("shadow/name/scratch/update", R"(,"state":{"reported":{"n":1}})",
        [this](const answer& got, const device_facts& then) {
          record_.scratch_updated(then, number_at(got, "version"));
        });
  } else if (dice < 72) {
    ask("shadow/name/scratch/delete", {}, {});
  } else {
    ask("jobs/start-next", {},
        [this](const answer& got, const device_facts& then) {
          note_execution(got, then);
          if (const auto* execution = got.if_contains("execution"))
            end_execution(execution->as_object());
        });
  }
}

void model_device::end_execution(const boost::json::object& execution) {
  if (!is_connected_ || !waiting_.empty() || chance(30))
    return;
  const auto job = text_at(execution, "jobId");
  const execution_step started{number_at(execution, "executionNumber"),
                               number_at(execution, "versionNumber")};
  const bool fails = chance(40);
  if (fails)
    record_.fails(job, started.first);
  ask(
    "jobs/" + job + "/update",
    std::string{R"(,"status":")"} + (fails ? "FAILED" : "SUCCEEDED")
      + R"(","executionNumber":)" + std::to_string(started.first)
      + R"(,"expectedVersion":)" + std::to_string(started.second),
    [this, job, started](const boost::json::object&, const device_facts& then) {
      record_.saw_execution(then, job, {started.first, started.second + 1}, 0);
    });
}

void model_device::note_execution(const boost::json::object& answer,
                                  const device_facts& before) {
  const auto* found = answer.if_contains("execution");
  if (found == nullptr)
    return;
  const auto& execution = found->as_object();
  record_.saw_execution(before, text_at(execution, "jobId"),
                        {number_at(execution, "executionNumber"),
                         number_at(execution, "versionNumber")},
                        execution.at("queuedAt").to_number<std::int64_t>());
}

void model_device::ask(const std::string& suffix, const std::string& members,
                       handler on_accepted, const shadow_write& write) {
  const auto token = static_cast<std::uint16_t>(requests_.size() + 1);
  requests_[token] = {record_.facts(), std::move(on_accepted), write};
  waiting_.insert(token);
  const auto topic =
    std::string{devices::things_prefix} + shape_.name + '/' + suffix;
  const auto payload =
    R"({"clientToken":")" + std::to_string(token) + '"' + members + '}';
  notes_.note(shape_.name + " asks " + suffix + ' ' + payload);
  protocol::publish_packet packet;
  packet.topic = topic;
  packet.payload = bytes_of_text(payload);
  packet.qos = qos::at_least_once;
  packet.packet_identifier = token;
  protocol::byte_buffer bytes;
  protocol::encode_publish(bytes, packet, device_protocol);
  send(bytes);
}

void model_device::on_answer(bool is_accepted,
                             const boost::json::object& answer) {
  if (!answer.contains("clientToken")) // The operator has asked.
    return;
  const auto token =
    static_cast<std::uint16_t>(std::stoul(text_at(answer, "clientToken")));
  auto& asked = requests_.at(token);
  const bool is_first = !std::exchange(asked.is_answered, true);
  waiting_.erase(token);
  if (is_accepted && asked.on_accepted)
    asked.on_accepted(answer, asked.before);
  else if (!is_accepted && !asked.write.key.empty())
    record_.violated("refused", "the update " + std::to_string(token));
  if (is_first)
    send_next_request();
}

std::string model_device::missing_answer() const {
  if (!waiting_.empty())
    return "the request " + std::to_string(*waiting_.begin())
           + " of this connection has no answer";
  if (!shape_.is_durable)
    return {};
  for (const auto& [token, asked] : requests_)
    if (asked.is_acknowledged && !asked.is_answered)
      return "the acknowledged request " + std::to_string(token)
             + " has no answer";
  for (std::uint64_t version = 1; version <= record_.facts().version; ++version)
    if (!documents_.contains(version))
      return "the document of version " + std::to_string(version)
             + " is missing";
  return {};
}

// ---- packets ---------------------------------------------------------------

void model_device::connect(int fd, std::uint32_t to_node) {
  notes_.note(shape_.name + " goes to node " + std::to_string(to_node + 1));
  const auto former = std::exchange(fd_, -1);
  drop();
  former_fd_ = former;
  fd_ = fd;
  node_ = to_node;
  protocol::connect_packet packet;
  packet.client_id = shape_.name;
  packet.user_name = shape_.name;
  packet.password = bytes_of_text(device_secret);
  packet.clean_start = !shape_.is_durable;
  if (shape_.is_durable)
    packet.session_expiry_interval = device_expiry_s;
  protocol::byte_buffer bytes;
  protocol::encode_connect(bytes, packet);
  send(bytes);
}

void model_device::subscribe() {
  std::vector<std::string> filters{"#"};
  if (shape_.has_exact_filters) {
    filters = {"shadow/update/documents", "jobs/notify-next", "jobs/+/update/+",
               "command"};
    for (const std::string suffix :
         {"shadow/update", "shadow/get", "shadow/name/scratch/update",
          "shadow/name/scratch/delete", "jobs/start-next"})
      filters.insert(filters.end(),
                     {suffix + "/accepted", suffix + "/rejected"});
  }
  std::vector<protocol::subscription_request> wanted;
  wanted.reserve(filters.size());
  for (auto& filter : filters) {
    filter.insert(0, std::string{devices::things_prefix} + shape_.name + '/');
    wanted.push_back({filter,
                      {qos::at_least_once, false, false,
                       protocol::retain_handling::do_not_send}});
  }
  protocol::subscribe_options_list packet;
  packet.packet_identifier = subscribe_identifier;
  packet.filters = wanted;
  protocol::byte_buffer bytes;
  protocol::encode_subscribe(bytes, packet, device_protocol);
  send(bytes);
}

void model_device::take(const protocol::frame& in) {
  notes_.note(shape_.name + " < " + std::to_string(in.first_byte) + ' '
              + std::string{text_of_bytes(in.body)});
  if (in.type() == protocol::packet_type::connack) {
    on_connack(in);
  } else if (in.type() == protocol::packet_type::puback) {
    on_puback(in);
  } else if (in.type() == protocol::packet_type::publish) {
    on_publish(in);
  } else if (in.type() == protocol::packet_type::suback) {
    if (in.body.back() != 1)
      record_.violated("refused", "SUBSCRIBE");
    has_subscribed_ = true;
    send_next_request();
  }
}

void model_device::on_connack(const protocol::frame& in) {
  const auto connack = protocol::decode_connack(in, device_protocol).value();
  if (connack.reason == protocol::reason_code::bad_user_name_or_password
      || connack.reason == protocol::reason_code::not_authorized)
    record_.violated("refused", "CONNECT");
  if (connack.reason != protocol::reason_code::success)
    return;
  is_connected_ = true;
  if (!shape_.is_durable)
    has_subscribed_ = false;
  else if (has_subscribed_ && !connack.session_present)
    record_.violated("session", "Session Present is 0");
  if (!has_subscribed_)
    subscribe();
  send_next_request();
}

void model_device::on_puback(const protocol::frame& in) {
  const auto puback = protocol::decode_ack(in, device_protocol).value();
  if (static_cast<unsigned>(puback.reason) >= 0x80)
    return record_.violated("refused", "PUBLISH");
  auto& asked = requests_.at(puback.packet_identifier);
  asked.is_acknowledged = true;
  if (!asked.write.key.empty())
    record_.acknowledged(asked.write);
}

void model_device::on_publish(const protocol::frame& in) {
  std::array<std::uint32_t, 4> identifiers{};
  const auto message =
    protocol::decode_publish_from_server(in, device_protocol, identifiers)
      .value();
  protocol::ack_packet puback;
  puback.type = protocol::packet_type::puback;
  puback.packet_identifier = message.packet_identifier;
  protocol::byte_buffer bytes;
  // An answer to a job request that no subscription matches has QoS 0.
  if (message.qos != qos::at_most_once) {
    protocol::encode_ack(bytes, puback, device_protocol);
    send(bytes);
  }

  const auto parsed =
    boost::json::parse(std::string{text_of_bytes(message.payload)});
  const auto& document = parsed.as_object();
  if (message.topic.ends_with("/shadow/update/documents")) {
    const auto& current = document.at("current").as_object();
    const auto version = number_at(current, "version");
    documents_.insert(version);
    record_.read({}, version, values_in(current.at("state")));
  } else if (message.topic.ends_with("/command")) {
    record_.got_command(number_at(document, "key"),
                        number_at(document, "call"));
  } else if (message.topic.ends_with("/notify-next")) {
    note_execution(document, {});
  } else if (message.topic.ends_with("/accepted")
             || message.topic.ends_with("/rejected")) {
    on_answer(message.topic.ends_with("/accepted"), document);
  }
}

// ---- bytes -----------------------------------------------------------------

void model_device::send(const protocol::byte_buffer& packet) {
  out_.append(text_of_bytes(packet.view()));
}

bool model_device::pump() {
  if (!is_open())
    return false;
  bool moved = false;
  if (!out_.empty())
    if (const auto sent = ::send(fd_, out_.data(), out_.size(), MSG_NOSIGNAL);
        sent > 0) {
      out_.erase(0, static_cast<std::size_t>(sent));
      moved = true;
    }
  std::array<char, 16'384> buffer;
  ssize_t size = 0;
  while ((size = ::recv(fd_, buffer.data(), buffer.size(), 0)) > 0) {
    in_.append(buffer.data(), static_cast<std::size_t>(size));
    moved = true;
  }
  const bool has_ended = size == 0 || errno != EAGAIN;
  while (const auto frame =
           protocol::next_frame(bytes_of_text(in_), protocol::no_packet_limit)
             .value()) {
    take(*frame);
    in_.erase(0, frame->size);
  }
  if (has_ended)
    drop();
  return moved || has_ended;
}

void model_device::drop() {
  for (auto* fd : {&fd_, &former_fd_})
    if (*fd >= 0)
      ::close(std::exchange(*fd, -1));
  is_connected_ = false;
  in_.clear();
  out_.clear();
  waiting_.clear();
}

} // namespace troupe::simulator
