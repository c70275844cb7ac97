#include "admin/api/group_consumers.hpp"

#include "admin/api/api_request.hpp"
#include "admin/api/device_asker.hpp"
#include "admin/api/lease_id.hpp"
#include "admin/api/tenant_topics.hpp"
#include "base/secrets.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <charconv>

namespace troupe::admin {

namespace json = boost::json;

namespace {

constexpr std::chrono::milliseconds look_every{250};

http_answer no_messages() {
  return to_http(json::value(json::object{{"data", json::array{}}}));
}

/// For a dead letter, which does not expire.
protocol::message_ptr message_of(const inside_message& x) {
  const auto bytes = [](const std::string& text) {
    return protocol::bytes_view{
      reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
  };
  protocol::message_options parts;
  parts.topic = x.topic;
  parts.payload = bytes(x.payload);
  parts.properties = {bytes(x.encoded_properties)};
  parts.qos = x.qos;
  parts.received_at = group_consumers::clock::now();
  return protocol::message::make(parts);
}

} // namespace

/// One group: its member on this node, what it has, and who waits for it.
class group_consumers::member final
  : private inside_client::owner,
    public std::enable_shared_from_this<member> {
public:
  member(group_consumers& of, group what) : of_(of), group_(std::move(what)) {
    inside_client::owner& me = *this; // a base that is nobody else's
    client_ = std::make_unique<inside_client>(of.io_, of.door_, me,
                                              "$http/" + group_.name + '/'
                                                + of.instance_ + '-'
                                                + std::to_string(++of.last_),
                                              window);
  }

  const group& of_group() const { return group_; }
  const std::string& lease_suffix() const { return lease_suffix_; }
  bool has_ended() const { return client_ == nullptr; }

  void fetch(const order& what, const http_reply& to) {
    used_ = clock::now();
    waiting_.push_back({what, to, used_ + what.patience});
    serve();
  }
  void end(const lease& x, ending how) {
    if (client_ != nullptr && x.packet_identifier != 0)
      client_->acknowledge(x.packet_identifier, how == ending::done);
    --lent_;
    bytes_ -= x.bytes;
    if (client_ != nullptr && pauses_ && bytes_ <= bytes_max / 2)
      client_->pause(pauses_ = false);
    used_ = clock::now();
  }
  /// @returns false: it is not needed any more.
  bool look_around(clock::time_point now) {
    std::erase_if(waiting_, [&](const waiting& x) {
      if (now < x.until)
        return false;
      x.to(no_messages());
      return true;
    });
    if (!waiting_.empty())
      used_ = now;
    return client_ != nullptr && (lent_ != 0 || now - used_ < idle);
  }

private:
  struct waiting {
    order what;
    http_reply to;
    clock::time_point until;
  };

  void on_connected() override {
    client_->subscribe("$share/" + group_.name + '/' + group_.filter,
                       protocol::qos::at_least_once);
  }
  void on_subscribed(std::uint16_t, protocol::reason_code) override {}
  void on_message(inside_message&& what) override {
    // A tenant's filter `NAME/#` also matches topics of the head office.
    if (const auto& tenant = group_.tenant;
        !tenant.empty() && (what.topic == tenant || what.topic == tenant + '/'))
      return client_->take(what);
    bytes_ += what.payload.size();
    ready_.push_back(std::move(what));
  }
  void on_pause() override {
    if (bytes_ > bytes_max)
      client_->pause(pauses_ = true);
    serve();
  }
  void on_ended(std::string_view) override {
    // Others get what was here. Who fetches again gets what a new member gets.
    client_.reset();
    ready_.clear();
    for (const auto& x : std::exchange(waiting_, {}))
      x.to(no_messages());
    std::erase_if(of_.leases_,
                  [&](const auto& x) { return x.second.of.get() == this; });
  }

  /// Those who have gone would keep their messages for the time of a lease.
  void serve() {
    while (!waiting_.empty() && !ready_.empty()) {
      const auto next = std::move(waiting_.front());
      waiting_.pop_front();
      if (next.to.waits())
        next.to(hand_out(next.what));
    }
  }
  http_answer hand_out(const order& what) {
    const auto now = clock::now();
    const auto limit = what.max_deliveries.value_or(of_.max_deliveries_);
    json::array rows;
    rows.reserve(std::min(what.most, ready_.size()));
    for (; !ready_.empty() && rows.size() < what.most; ready_.pop_front()) {
      auto& x = ready_.front();
      const bool is_last =
        limit != 0 && x.packet_identifier != 0 && x.delivery_count >= limit;
      auto last_delivery = is_last ? message_of(x) : protocol::message_ptr{};
      unmount_message(group_.tenant, x);
      auto row = to_json(x);
      row["id"] = of_.lend({shared_from_this(), x.packet_identifier,
                            now + what.lease, x.payload.size(),
                            x.delivery_count, std::move(last_delivery)});
      row["delivery_count"] = x.delivery_count;
      rows.push_back(std::move(row));
      ++lent_;
    }
    return to_http(json::value(json::object{{"data", std::move(rows)}}));
  }

  group_consumers& of_;
  const group group_;
  const std::string lease_suffix_ = new_lease_suffix(group_.name);
  std::deque<inside_message> ready_;
  std::deque<waiting> waiting_;
  std::size_t lent_ = 0;
  std::size_t bytes_ = 0; ///< of what is ready and lent
  bool pauses_ = false;   ///< there are too many
  clock::time_point used_ = clock::now();
  std::unique_ptr<inside_client> client_; ///< null: the node has ended it
};

group_consumers::group_consumers(boost::asio::io_context& io,
                                 actors::node& node, actors::inside_door& by,
                                 std::uint32_t max_deliveries,
                                 dead_letter_writer write)
  : io_(io),
    node_(node),
    door_(by),
    instance_(base::to_hex(base::random_bytes(4))),
    timer_(io),
    max_deliveries_(max_deliveries),
    write_(std::move(write)) {}

void group_consumers::stop_writing() {
  writer_.stop();
  writer_.join();
}

group_consumers::~group_consumers() {
  stop_writing();
  leases_.clear();
  members_.clear();
}

bool group_consumers::knows(const group& x) const {
  const auto at = members_.find(x);
  return at != members_.end() && !at->second->has_ended();
}

void group_consumers::fetch(const group& from, const order& what,
                            const http_reply& to) {
  auto& its = members_[from];
  if (its == nullptr || its->has_ended())
    its = std::make_shared<member>(*this, from);
  its->fetch(what, to);
  if (timer_.expiry() <= clock::now())
    look_around();
}

std::string group_consumers::lend(lease&& what) {
  auto id = instance_ + '-' + std::to_string(++last_) + what.of->lease_suffix();
  leases_.emplace(last_, std::move(what));
  return id;
}

group_consumers::leases::iterator group_consumers::find(std::string_view id) {
  if (!id.starts_with(instance_) || id.size() < instance_.size() + 2)
    return leases_.end();
  id.remove_prefix(instance_.size() + 1);
  std::uint64_t number = 0;
  const auto read = std::from_chars(id.data(), id.data() + id.size(), number);
  const auto found =
    read.ec == std::errc{} ? leases_.find(number) : leases_.end();
  id.remove_prefix(static_cast<std::size_t>(read.ptr - id.data()));
  return found != leases_.end()
             && base::equal_in_constant_time(id,
                                             found->second.of->lease_suffix())
           ? found
           : leases_.end();
}

std::vector<std::string>
group_consumers::end(const std::vector<std::string>& ids, ending how) {
  std::vector<std::string> unknown;
  for (const auto& id : ids) {
    const auto at = find(id);
    if (at == leases_.end()) {
      unknown.push_back(id);
      continue;
    }
    finish(std::move(at->second), how);
    leases_.erase(at);
  }
  write_dead_letters();
  return unknown;
}

std::vector<std::string>
group_consumers::extend(const std::vector<std::string>& ids,
                        std::chrono::milliseconds by) {
  const auto until = clock::now() + by;
  std::vector<std::string> unknown;
  for (const auto& id : ids)
    if (const auto at = find(id); at != leases_.end())
      at->second.until = until;
    else
      unknown.push_back(id);
  return unknown;
}

void group_consumers::finish(lease&& what, ending how) {
  if (how == ending::returned && what.last_delivery)
    exhausted_.push_back(std::move(what));
  else
    what.of->end(what, how);
}

void group_consumers::write_dead_letters() {
  if (exhausted_.empty() || !writing_.empty())
    return;
  constexpr std::size_t batch_max = 100;
  for (; !exhausted_.empty() && writing_.size() < batch_max;
       exhausted_.pop_front())
    writing_.push_back(std::move(exhausted_.front()));
  std::vector<rules::sinks::dead_letter> letters;
  letters.reserve(writing_.size());
  for (const auto& x : writing_)
    letters.push_back({.kind = rules::sinks::dead_letter_kind::group,
                       .name = x.of->of_group().name,
                       .reason = "no consumer acknowledged the message in "
                                 + std::to_string(x.delivery_count)
                                 + " deliveries",
                       .message = x.last_delivery,
                       .filter = x.of->of_group().filter});
  boost::asio::post(writer_, [this, letters = std::move(letters)] {
    // After a failure the group keeps the messages, and the next delivery that
    // fails tries again.
    const auto how = write_(letters) ? ending::done : ending::returned;
    boost::asio::post(io_, [this, how] {
      for (const auto& x : std::exchange(writing_, {}))
        x.of->end(x, how);
      write_dead_letters();
    });
  });
}

void group_consumers::look_around() {
  const auto now = clock::now();
  for (auto at = leases_.begin(); at != leases_.end();)
    if (now < at->second.until) {
      ++at;
    } else {
      finish(std::move(at->second), ending::returned);
      at = leases_.erase(at);
    }
  write_dead_letters();
  std::erase_if(members_, [&](auto& x) { return !x.second->look_around(now); });
  if (members_.empty())
    return;
  timer_.expires_after(look_every);
  timer_.async_wait([this](const boost::system::error_code& stopped) {
    if (!stopped)
      look_around();
  });
}

} // namespace troupe::admin
