#pragma once
// Another system that the broker talks to, and what it does there.

#include "net/drivers/failure.hpp"
#include "net/drivers/settings.hpp"
#include "rules/connectors/record.hpp"

#include <boost/json/fwd.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::rules::sql {
class arena;
class value;
} // namespace troupe::rules::sql

namespace troupe::rules::connectors {

// Settings, failures and clients are shared with the back ends of logins.
using namespace net::drivers;

class history_fence;

/// What is done with each output of a rule: a statement, a topic, a path.
/// Immutable and thread-safe.
class action {
public:
  virtual ~action() = default;
  /// Fills `to.parts` from the templates; the rest of `to` is there. No I/O.
  /// @throws std::exception  this output cannot be sent, ever.
  virtual void render(const sql::value& output, sql::arena& memory,
                      record& to) const = 0;
  /// Whether a rendered record would only return a message to a place where it
  /// has been. Such a record is not sent.
  /// @param sink  as for `connection::send`.
  virtual bool is_echo(const record& /*made*/,
                       std::string_view /*sink*/) const {
    return false;
  }
  /// A shorter `batch_time` is raised to this.
  virtual std::chrono::milliseconds batch_time_min() const { return {}; }

  /// What becomes of a record that is sent before earlier ones of its shard.
  enum class overtaking : std::uint8_t {
    delivers, ///< The target stores no cursors.
    /// With `record::is_ahead`, it is written under the cursor of its slot. It
    /// has to be sent again in order, which only moves the shard's cursor.
    uses_slots,
    /// With `record::is_ahead`, it only shows whether the target rejects it.
    is_undone,
  };
  virtual overtaking overtakes() const { return overtaking::delivers; }

  /// A *destination* is a topic, path, key or table that can fail on its own.
  enum class routing : std::uint8_t {
    single,   ///< All records share one.
    inferred, ///< The sink has to find out which one fails.
    reported, ///< Connections set `record::blocked_among`.
  };
  virtual routing destinations() const { return routing::single; }
  /// Names the destination of a rendered record. The name may contain secrets.
  virtual std::string destination_of(const record& /*made*/) const {
    return {};
  }
  /// Its remainder chooses among the partitions of the destination.
  virtual std::uint32_t partition_hash(const record& /*made*/) const {
    return 0;
  }
};

/// One line to the other system. It connects when it is needed, and again after
/// a failure. Calls block: for a limited time, and no longer than some tenths
/// of a second after a stop was requested. One thread at a time; never throws.
class connection {
public:
  virtual ~connection() = default;
  /// Whether the other system answers, and takes the credentials.
  virtual outcome check(std::stop_token stop) = 0;
  /// Likewise, and whether what `of` names is there, as far as that can be
  /// known without sending anything.
  virtual outcome check(const action& of, std::stop_token stop) = 0;
  /// Sends records in their order, and waits until they are acknowledged.
  /// @param of    made by the connector of this connection.
  /// @param sink  names the pair of rule and action for as long as it exists:
  ///              16 hexadecimal digits.
  /// @param what  not empty; of several shards, ascending within each. After a
  ///              crash they come again, in other batches.
  virtual outcome send(const action& of, std::string_view sink,
                       std::span<const record> what, std::stop_token stop) = 0;
  /// Compares the stored cursors with each `record::expected`, as `send` does,
  /// but writes nothing.
  /// @param last  one record without parts for each shard.
  virtual outcome compare_cursors(const action& /*of*/,
                                  std::string_view /*sink*/,
                                  std::span<const record> /*last*/,
                                  const std::stop_token& /*stop*/) {
    return {};
  }
};

/// A message of another broker, or a record of a message queue.
struct arrival {
  std::string topic;       ///< there
  std::string local_topic; ///< to be published to; empty: only for rules
  std::string payload;
  std::string properties; ///< as `protocol::message::properties` has them
  std::uint8_t qos = 0;
  bool retain = false;
  bool dup = false;
  std::optional<std::uint32_t> message_expiry_interval{}; ///< seconds
  std::string mark{};                                     ///< see `source_mark`
  /// The sinks that have forwarded it, if the message is to be ignored when
  /// one of them is this cluster's.
  std::vector<std::string> forwarded_by{};
  /// The invalid properties that were left out, in words; mostly empty.
  std::string removed{};
  /// Why it cannot be published at all; mostly empty.
  std::string defect{};
  /// A queue's record has its columns for rules here, as a JSON object.
  std::string columns{};
  std::int64_t written_ms = 0; ///< Unix time at the queue; 0: unknown
};

/// What the cluster knows of a source's earlier runs on the same topic.
struct source_memory {
  std::string notes{};         ///< the last argument of `source_host::remember`
  std::int64_t started_ms = 0; ///< Unix time of the source's first start
  std::int64_t now_ms = 0;     ///< Unix time
  /// The source has just started for the first time, and has not failed yet.
  bool is_first_attempt = false;
  /// Changes when the source or its connector is changed, enabled or restored.
  std::uint64_t revision = 0;
};

/// What a running source reports to. Only the source's thread calls it.
class source_host {
public:
  virtual ~source_host() = default;
  /// The other system has accepted the source.
  virtual void connected() = 0;
  /// Blocks until the messages are committed here, which can take any time.
  /// Messages with the same local topic keep their order.
  /// An idle source calls it without messages, about once a second or more.
  /// @returns false if the run has to end; they may not be committed then.
  virtual bool take(std::span<const arrival> all) = 0;
  /// Whether messages that `take` has accepted still wait for a receiver at its
  /// quota, and so are not published yet.
  virtual bool holds_messages() const { return false; }
  virtual source_memory recall() const = 0;
  /// Blocks until the notes, which are UTF-8, are committed for later runs.
  /// @throws failure  the run has to end.
  virtual void remember(std::string notes) = 0;
  /// @param waiting  records at the other system that are not taken yet.
  /// @param trouble  why a part of them cannot be read now, while the source
  ///                 goes on with the others; mostly empty.
  virtual void report_backlog(std::uint64_t waiting, std::string trouble) = 0;
  /// The other system has deleted or lost records. This raises
  /// an alarm that stays until an operator ends it.
  virtual void report_gap(std::string description) = 0;
};

/// What another system has for this one. One thread.
class source {
public:
  virtual ~source() = default;
  /// Connects and hands over what comes, acknowledging it only when it was
  /// taken. Returns after a request to stop, or after a failure, and is then
  /// called again. `unavailable` raises an alarm after a minute, and other
  /// failures at once.
  virtual outcome run(source_host& host, std::stop_token stop) = 0;
  /// False if only rules can receive its messages. Thread-safe.
  virtual bool has_local_topic() const = 0;
};

/// Address, credentials and TLS of another system. Thread-safe; making one does
/// no I/O but reading files. It outlives what it has made.
class connector {
public:
  virtual ~connector() = default;
  virtual std::unique_ptr<connection> open() const = 0;
  /// @param parameters  checked by `connector_type::action_parameters`.
  /// @param batch_size  the most records of one `connection::send`.
  /// @throws bad_setting
  virtual std::unique_ptr<action>
  make_action(const boost::json::object& parameters,
              std::size_t batch_size) const = 0;
  /// @param name  of the source, the same on all nodes: one of them runs it.
  /// @returns null: this type has no sources.
  /// @throws bad_setting
  virtual std::unique_ptr<source>
  make_source(const boost::json::object& /*parameters*/,
              std::string_view /*name*/) const {
    return nullptr;
  }
  /// Called on a cluster's node before any other call. A type that writes
  /// exactly once keeps the fence in its target, and obeys it.
  virtual void set_fence(const std::shared_ptr<history_fence>& /*fence*/) {}
  /// Whether `connection::check` of this action finds something that its
  /// successful sends do not.
  virtual bool is_checked_while_busy(const action& /*of*/) const {
    return false;
  }
};

} // namespace troupe::rules::connectors
