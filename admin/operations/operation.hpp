#pragma once
// What an operation is: a request of an operator, independent of whether it
// came from `troupe ctl`, from the HTTP API or from another node.

#include "admin/operations/field_codec.hpp"
#include "base/result.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace troupe::actors {
class node;
} // namespace troupe::actors

namespace troupe::server {
class broker;
} // namespace troupe::server

namespace troupe::admin {

struct node_services;

/// The reply is the document that both `troupe ctl --json` and the API show.
using operation_result = base::result<boost::json::value>;

/// A member of a reply that only the audit log gets. It is an object with
/// `after`, and perhaps with `before`.
inline constexpr std::string_view audited_member = "audited";

/// For replies: null stands for an empty text, and for the time 0.
boost::json::value text_or_null(const std::string& text);
boost::json::value time_or_null(std::int64_t ms);

/// How the nodes of a cluster share an operation. Any operation can also be
/// sent to one node by name.
enum class operation_scope : std::uint8_t {
  node,    ///< It runs on exactly one node.
  shared,  ///< Every node has the whole reply.
  list,    ///< Each node returns a `list_reply`, and the lists are merged.
  rows,    ///< Each node returns an array.
  objects, ///< Each node returns an object.
  owner,   ///< The node that the client is connected to replies.
};

struct operation_traits {
  /// Identifies the operation in the log and in peer messages. An operation
  /// whose fields change their meaning needs a new name.
  std::string_view name;
  operation_scope scope = operation_scope::node;
  /// It changes the broker, so it is logged and has a longer timeout.
  bool changes = false;
  /// It runs on all nodes unless the caller names one.
  bool everywhere = false;
  /// It looks for its object in replicated state. A node without a quorum may
  /// have missed the object's creation, so it cannot report `not_found`.
  bool replicated = false;
  /// It has no time limit, so it cannot be sent to another node.
  bool takes_long = false;
  /// Several nodes may return the same row, which is then listed once.
  bool shares_rows = false;
};

/// The argument of an operation that runs on a worker thread and may block.
struct operation_context {
  actors::node& node;
  node_services& services;
  const std::string& caller; ///< for example `uid 1000`
  /// Whether to leave out sessions without a connection. Every node can
  /// list those, and only one node reports them.
  bool connected_only;
};

/// The argument of an operation that runs on the control thread.
struct control_context : operation_context {
  server::broker& broker;
};

/// The functions of one struct of `ops`, which take the struct as a pointer.
struct operation_type {
  const operation_traits* traits;
  bool needs_control_thread;
  operation_result (*run)(const void*, const control_context&);
  boost::json::object (*encode)(const void*);
  void (*append_log_text)(const void*, std::string& line);
  void (*destroy)(const void*);
};

template <class Op>
struct operation_adapter {
  static operation_result run(const void* request,
                              const control_context& context) {
    return static_cast<const Op*>(request)->run(context);
  }
  static boost::json::object encode(const void* request) {
    return field_codec::encode_fields(*static_cast<const Op*>(request));
  }
  static void append_log_text([[maybe_unused]] const void* request,
                              [[maybe_unused]] std::string& line) {
    if constexpr (requires(Op op) { op.log_text(); })
      (line += ' ') += static_cast<const Op*>(request)->log_text();
  }
  static void destroy(const void* request) {
    delete static_cast<const Op*>(request);
  }

  static constexpr bool needs_control_thread =
    !std::is_invocable_v<decltype(&Op::run), const Op&,
                         const operation_context&>;
  static constexpr operation_type type{
    &Op::traits, needs_control_thread, &run,
    &encode,     &append_log_text,     &destroy};
};

/// Holds any struct of `ops`: one with `traits`, described fields, a method
/// `run` that takes one of the contexts, and optionally `log_text`.
class operation {
public:
  template <class Op>
    requires std::is_same_v<decltype(Op::traits), const operation_traits>
  operation(Op request) // NOLINT: every struct of `ops` is an operation
    : operation(operation_adapter<Op>::type, new Op(std::move(request))) {}

  const operation_traits& info() const { return *type_->traits; }
  bool needs_control_thread() const { return type_->needs_control_thread; }
  operation_result run(const control_context& context) const {
    return type_->run(request_.get(), context);
  }
  boost::json::object fields() const { return type_->encode(request_.get()); }

  /// What the log says after the caller's name. Empty means no log line.
  const std::string& log_line() const { return log_line_; }
  void set_log_line(std::string line) { log_line_ = std::move(line); }

private:
  /// Takes the ownership of `request`.
  operation(const operation_type& type, void* request);

  const operation_type* type_;
  std::shared_ptr<const void> request_;
  std::string log_line_;
};

} // namespace troupe::admin
