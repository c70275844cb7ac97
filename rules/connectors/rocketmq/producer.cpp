#include "rules/connectors/rocketmq/producer.hpp"

#include "rules/connectors/rocketmq/big_endian.hpp"
#include "rules/connectors/rocketmq/message.hpp"
#include "rules/connectors/rocketmq/send_action.hpp"

#include <deque>

namespace troupe::rules::connectors::rocketmq {
namespace {

/// Whether a master answers, but lacks a replica or a working disk.
bool cannot_store(const frame& response) {
  return response.code == response_code::flush_timeout
         || response.code == response_code::no_replica
         || response.code == response_code::replica_timeout
         || response.code == response_code::not_serving
         || response.remark.find("in-sync replicas") != std::string::npos;
}

/// The records of one send that go to one queue. They keep their order because
/// only one request for them is under way, and none follows a refusal.
struct queue_batch {
  std::deque<std::size_t> open; ///< indices of unacknowledged records
  std::size_t in_flight = 0;    ///< so many of them are in the current request
  std::int64_t request_id = 0;
};

struct broker_batch {
  std::string name;
  endpoint address;
  bool is_probe = false; ///< see `master_health`
  std::map<std::pair<std::string, std::uint32_t>, queue_batch> queues;

  /// Behind a proxy, all brokers have the same address.
  std::string channel_name() const { return name + ' ' + address.text(); }
};

/// The state of one `connection::send`.
struct sending {
  const send_action& how;
  std::string_view sink;
  std::span<const record> records;
  std::stop_token stop;
  std::map<std::string, broker_batch> brokers{}; ///< by name
  std::vector<bool> acknowledged = std::vector<bool>(records.size());
  outcome result{};
  /// For `record::blocked_among`, should the record's broker fail.
  std::vector<std::uint32_t> among = std::vector<std::uint32_t>(records.size());

  void block(std::size_t index, bool whole_topic) const {
    const auto count = whole_topic ? 1 : among[index];
    if (count > 1 || how.constant_topic().empty())
      records[index].blocked_among = count;
  }

  /// Keeps the first failure, except that an outage outranks the others.
  void note(outcome other) {
    if (result.what == outcome::kind::done
        || other.what == outcome::kind::unavailable)
      result = std::move(other);
  }

  outcome finish() {
    std::vector<std::size_t> open;
    for (std::size_t i = 0; i < acknowledged.size(); ++i)
      if (!acknowledged[i])
        open.push_back(i);
    if (open.empty())
      return {};
    result.taken = open.front();
    if (result.what != outcome::kind::unavailable
        && result.taken + open.size() == acknowledged.size())
      return result;
    // A broker refuses whole batches, so not all that is open is at fault.
    // These records are sent again without the others, and are rejected then.
    if (result.what == outcome::kind::rejected)
      result.what = outcome::kind::unavailable;
    result.culprits = std::move(open);
    return result;
  }
};

class producer final : public connection {
public:
  producer(const client_options& options, directory& names)
    : options_{options},
      names_{names} {}

  outcome check(std::stop_token stop) override {
    return options_.attempt([&] {
      if (const auto masters = names_.fetch_masters(stop))
        greet_any(*masters, stop);
    });
  }

  outcome check(const action& of, std::stop_token stop) override {
    const auto& topic = static_cast<const send_action&>(of).constant_topic();
    if (topic.empty())
      return check(stop);
    return options_.attempt([&] {
      const auto brokers = names_.fetch_route(topic, stop);
      select_queue(brokers, "", topic);
      std::vector<endpoint> masters;
      for (const auto& broker : brokers)
        if (broker.master)
          masters.push_back(*broker.master);
      greet_any(masters, stop);
    });
  }

  outcome send(const action& of, std::string_view sink,
               std::span<const record> what, std::stop_token stop) override {
    sending job{static_cast<const send_action&>(of), sink, what,
                std::move(stop)};
    const auto ended = options_.attempt([&] {
      for (std::size_t next = 0;
           next < what.size() && job.result.what == outcome::kind::done;) {
        next = distribute(job, next);
        while (!job.brokers.empty()) {
          with_each_broker(job, &producer::write_requests);
          with_each_broker(job, &producer::read_responses);
        }
      }
    });
    if (ended.what != outcome::kind::done)
      job.note(ended);
    return job.finish();
  }

private:
  /// Only brokers check the keys. They forget a producer when its connection
  /// ends. RocketMQ 5.5 refuses a heartbeat that names no group.
  void greet_any(const std::vector<endpoint>& masters,
                 const std::stop_token& stop) const {
    constexpr std::string_view heartbeat =
      R"({"clientID":"troupe","producerDataSet":[{"groupName":"troupe"}],)"
      R"("consumerDataSet":[]})";
    const patience limit{options_.connect_timeout, stop};
    outcome last{outcome::kind::unavailable, "the name servers know no broker"};
    auto left = std::ssize(masters);
    for (const auto& master : masters) {
      const auto part = limit.share(left--);
      last = options_.attempt([&] {
        const auto response = channel{master, options_, part}.call(
          {request_code::heartbeat, {}, heartbeat}, part);
        if (response.code != response_code::success)
          throw response.refusal("the broker " + master.text() + " refuses");
      });
      if (last.what == outcome::kind::done)
        return;
    }
    throw failure{last.what, last.reason};
  }

  /// The queues of a topic, as one send sees them.
  struct topic_queues {
    route all;
    route healthy; ///< the writable ones whose masters are not avoided

    bool is_healthy(const std::string& broker) const {
      return std::ranges::count(healthy, broker, &broker_queues::name) != 0;
    }
  };

  /// Returns nullopt if the topic is missing, or has no writable queue.
  std::optional<topic_queues> queues_of(const std::string& topic,
                                        sending& job) {
    topic_queues queues;
    const auto found = options_.attempt([&] {
      queues.all = *names_.route_of(topic, job.stop);
      select_queue(queues.all, {}, topic);
    });
    if (found.what == outcome::kind::unavailable && queues.all.empty())
      throw failure{found.what, found.reason, found.summary};
    if (found.what != outcome::kind::done) {
      names_.expire(topic);
      job.note(found);
      return std::nullopt;
    }
    for (const auto& broker : queues.all)
      if (broker.master && broker.writable != 0
          && !names_.masters().is_avoided(broker.name))
        queues.healthy.push_back(broker);
    return queues;
  }

  /// Assigns records to queues, up to the first one that probes a master.
  /// @returns the index of the next record.
  std::size_t distribute(sending& job, std::size_t index) {
    std::map<std::string, std::optional<topic_queues>> topics;
    for (bool is_probe = false; !is_probe && index < job.records.size();
         ++index) {
      const auto& topic = *job.records[index].parts[send_action::topic];
      if (!topics.contains(topic))
        topics.emplace(topic, queues_of(topic, job));
      const auto& queues = topics.at(topic);
      if (!queues) {
        job.block(index, true);
        continue;
      }
      const auto key = job.how.queue_key(job.records[index]);
      auto queue = select_queue(queues->all, key, topic);
      job.among[index] = queues->all.size() == 1 ? 1 : queue.among;
      if (!queues->is_healthy(queue.broker_name)) {
        is_probe = queues->healthy.empty()
                   || names_.masters().take_probe(queue.broker_name,
                                                  master_health::clock::now());
        if (queues->healthy.empty())
          job.block(index, true);
        if (!is_probe)
          queue = select_queue(queues->healthy, key, topic);
      }
      auto& batch = job.brokers[queue.broker_name];
      batch.name = queue.broker_name;
      batch.address = queue.broker;
      batch.is_probe = is_probe;
      batch.queues[{topic, queue.id}].open.push_back(index);
    }
    return index;
  }

  /// Removes the brokers that fail or have nothing left to send.
  void with_each_broker(sending& job,
                        void (producer::*step)(sending&, broker_batch&)) {
    for (auto at = job.brokers.begin(); at != job.brokers.end();) {
      auto& batch = at->second;
      auto ended = options_.attempt([&] { (this->*step)(job, batch); });
      if (ended.what != outcome::kind::done) {
        job.note(std::move(ended));
        channels_.erase(batch.channel_name());
        for (const auto& queue : batch.queues) {
          names_.expire(queue.first.first);
          for (const auto index : queue.second.open)
            job.block(index, false);
        }
        batch.queues.clear();
      }
      at = batch.queues.empty() ? job.brokers.erase(at) : std::next(at);
    }
  }

  channel& channel_to(const broker_batch& batch, const std::stop_token& stop) {
    const auto name = batch.channel_name();
    if (const auto found = channels_.find(name); found != channels_.end()) {
      // Brokers close connections that are idle for two minutes.
      const auto probe = options_.attempt([&] {
        found->second.receive_if_any({{}, stop});
      });
      if (probe.what == outcome::kind::done)
        return found->second;
      channels_.erase(found);
    }
    return channels_
      .try_emplace(name, batch.address, options_,
                   patience{options_.connect_timeout, stop})
      .first->second;
  }

  /// Returns the body of a request with as many open records as fit.
  std::string fill_request(const sending& job, queue_batch& queue) const {
    std::string body;
    std::size_t size = 0;
    queue.in_flight = 0;
    for (const auto index : queue.open) {
      const auto& one = job.records[index];
      size += send_action::stored_size(one);
      if (queue.in_flight != 0 && size > options_.message_bytes_max)
        break;
      const auto id = record_id(job.sink, one.at);
      const property properties[] = {
        {key_property, *one.parts[send_action::key]},
        {tag_property, *one.parts[send_action::tag]},
        {record_id_name, id}};
      append_message(body, *one.parts[send_action::body], properties);
      ++queue.in_flight;
    }
    return body;
  }

  void write_requests(sending& job, broker_batch& batch) {
    auto& line = channel_to(batch, job.stop);
    const patience limit{options_.request_timeout, job.stop};
    for (auto& [name, queue] : batch.queues) {
      const auto body = fill_request(job, queue);
      const auto born_ms = job.records[queue.open.front()].at.timestamp_ms();
      // With itself as the default topic, a missing topic is not created.
      queue.request_id =
        line.send({request_code::send,
                   {{"producerGroup", options_.prefix + "troupe"},
                    {"topic", name.first},
                    {"bname", batch.name}, // A proxy routes by it.
                    {"defaultTopic", name.first},
                    {"defaultTopicQueueNums", "1"},
                    {"queueId", std::to_string(name.second)},
                    {"sysFlag", "0"},
                    {"bornTimestamp", std::to_string(born_ms)},
                    {"flag", "0"},
                    {"batch", "true"}},
                   body},
                  limit);
    }
  }

  void read_responses(sending& job, broker_batch& batch) {
    auto& line = channels_.at(batch.channel_name());
    const patience limit{options_.request_timeout, job.stop};
    for (auto left = batch.queues.size(); left > 0; --left) {
      const auto response = line.receive(limit);
      const auto at = std::ranges::find_if(batch.queues, [&](const auto& x) {
        return x.second.in_flight != 0
               && x.second.request_id == response.request_id;
      });
      if (at == batch.queues.end())
        throw malformed("response");
      const auto& topic = at->first.first;
      auto& queue = at->second;
      if (response.code == response_code::success) {
        if (batch.is_probe)
          names_.masters().recovered(batch.name);
        for (; queue.in_flight > 0; --queue.in_flight) {
          job.acknowledged[queue.open.front()] = true;
          queue.open.pop_front();
        }
      } else {
        auto refused = options_.attempt(
          [&] { throw response.refusal("topic " + cited(topic)); });
        if (refused.what == outcome::kind::misconfigured)
          for (const auto index : queue.open)
            job.block(index, true);
        else if (cannot_store(response))
          names_.masters().failed(batch.name, master_health::clock::now());
        job.note(std::move(refused));
        names_.expire(topic);
        queue.open.clear();
      }
      if (queue.open.empty())
        batch.queues.erase(at);
    }
  }

  const client_options& options_;
  directory& names_;
  std::map<std::string, channel> channels_; ///< by `channel_name`
};

} // namespace

std::unique_ptr<connection> make_producer(const client_options& options,
                                          directory& names) {
  return std::make_unique<producer>(options, names);
}

} // namespace troupe::rules::connectors::rocketmq
