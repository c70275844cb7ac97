#include "net/drivers/ldap_client.hpp"

#include "net/drivers/failure.hpp"
#include "net/drivers/stream.hpp"

#include <cerrno>
#include <openldap.h>

namespace troupe::net::drivers {
namespace {

constexpr ber_len_t ldap_message_max = 4 << 20;
/// The library wants an address, to which it must never connect by itself.
constexpr auto unreachable_url = "ldap://unused.invalid";

using ldap_message = std::unique_ptr<LDAPMessage, int (*)(LDAPMessage*)>;

/// The library's first call sets up its global state, and is not thread-safe.
void start_ldap_library() {
  [[maybe_unused]] static const int started = [] {
    int version = 0;
    return ldap_get_option(nullptr, LDAP_OPT_PROTOCOL_VERSION, &version);
  }();
}

struct ldap_verdict {
  int code = LDAP_OTHER;
  std::string diagnostic{};

  [[noreturn]] void fail(const std::string& operation) const {
    const auto reason = operation + ": " + ldap_err2string(code)
                        + (diagnostic.empty() ? "" : " (" + diagnostic + ")");
    if (code == LDAP_FILTER_ERROR) // an empty value can cause it
      throw rejected(reason);
    for (const int lasting :
         {LDAP_INVALID_CREDENTIALS, LDAP_INAPPROPRIATE_AUTH,
          LDAP_INSUFFICIENT_ACCESS, LDAP_STRONG_AUTH_REQUIRED,
          LDAP_CONFIDENTIALITY_REQUIRED, LDAP_INVALID_DN_SYNTAX, LDAP_REFERRAL})
      if (code == lasting)
        throw misconfigured(reason);
    throw unavailable(reason);
  }
};

} // namespace

class ldap_client::session {
public:
  session(const ldap_options& options, const patience& limit)
    : stream_{options.server, options.tls, limit} {
    start_ldap_library();
    static Sockbuf_IO callbacks{set_up, nullptr, control, read, write, nullptr};
    const int version = LDAP_VERSION3;
    const int never = LDAP_DEREF_NEVER;
    ber_len_t size_max = ldap_message_max;
    LDAP* made = nullptr;
    Sockbuf* buffer = nullptr;
    if (ldap_init_fd(stream_.descriptor(), LDAP_PROTO_EXT, unreachable_url,
                     &made)
        != LDAP_SUCCESS)
      throw unavailable("libldap cannot start");
    link_.reset(made);
    if (ldap_get_option(made, LDAP_OPT_SOCKBUF, &buffer) != LDAP_OPT_SUCCESS
        || ber_sockbuf_add_io(buffer, &callbacks, LBER_SBIOD_LEVEL_PROVIDER,
                              this)
             != 0
        || ber_sockbuf_ctrl(buffer, LBER_SB_OPT_SET_MAX_INCOMING, &size_max)
             != 1
        || ldap_set_option(made, LDAP_OPT_PROTOCOL_VERSION, &version)
             != LDAP_OPT_SUCCESS
        || ldap_set_option(made, LDAP_OPT_DEREF, &never) != LDAP_OPT_SUCCESS
        || ldap_set_option(made, LDAP_OPT_REFERRALS, nullptr)
             != LDAP_OPT_SUCCESS)
      throw unavailable("libldap cannot start");
  }
  session(const session&) = delete;
  session& operator=(const session&) = delete;
  /// The library's last request, an unbind, is sent only if it needs no wait.
  ~session() { limit_.deadline = {}; }

  ldap_verdict bind(const std::string& dn, std::string password,
                    const patience& limit) {
    begin(limit);
    berval credentials{password.size(), password.data()};
    int id = 0;
    demand_sent(ldap_sasl_bind(link_.get(), dn.c_str(), nullptr, &credentials,
                               nullptr, nullptr, &id));
    return finish(next_message(id), LDAP_RES_BIND);
  }

  std::vector<ldap_entry> search(const ldap_search& request,
                                 const patience& limit) {
    begin(limit);
    auto names = request.attributes;
    if (names.empty())
      names.emplace_back(LDAP_NO_ATTRS);
    std::vector<char*> pointers(names.size() + 1);
    for (std::size_t i = 0; i < names.size(); ++i)
      pointers[i] = names[i].data();
    // The server gives the search up at the deadline too.
    const auto left = std::chrono::ceil<std::chrono::seconds>(
      limit.deadline - std::chrono::steady_clock::now());
    timeval timeout{.tv_sec = std::max<time_t>(1, left.count()), .tv_usec = 0};
    int id = 0;
    demand_sent(ldap_search_ext(link_.get(), request.base_dn.c_str(),
                                LDAP_SCOPE_SUBTREE, request.filter.c_str(),
                                pointers.data(), 0, nullptr, nullptr, &timeout,
                                request.entries_max, &id));
    std::vector<ldap_entry> entries;
    for (;;) {
      const auto message = next_message(id);
      const auto type = static_cast<ber_tag_t>(ldap_msgtype(message.get()));
      if (type == LDAP_RES_SEARCH_ENTRY) {
        if (std::ssize(entries) < request.entries_max)
          entries.push_back(entry_of(message.get()));
      } else if (type != LDAP_RES_SEARCH_REFERENCE) {
        const auto verdict = finish(message, LDAP_RES_SEARCH_RESULT);
        // A lower limit of the server could hide a second entry.
        const bool is_full = verdict.code == LDAP_SIZELIMIT_EXCEEDED
                             && std::ssize(entries) == request.entries_max;
        if (verdict.code != LDAP_SUCCESS && verdict.code != LDAP_NO_SUCH_OBJECT
            && verdict.code != LDAP_INVALID_DN_SYNTAX && !is_full)
          verdict.fail("LDAP search");
        return entries;
      }
    }
  }

private:
  static int set_up(Sockbuf_IO_Desc* layer, void* self) {
    layer->sbiod_pvt = self;
    return 0;
  }

  /// Claims that data is ready, so that the library reads instead of polling.
  static int control(Sockbuf_IO_Desc*, int option, void*) {
    return option == LBER_SB_OPT_DATA_READY ? 1 : 0;
  }

  static ber_slen_t read(Sockbuf_IO_Desc* layer, void* into, ber_len_t size) {
    auto& self = *static_cast<session*>(layer->sbiod_pvt);
    return self.guarded([&] {
      return self.stream_.read({static_cast<char*>(into), size}, self.limit_);
    });
  }

  static ber_slen_t write(Sockbuf_IO_Desc* layer, void* bytes, ber_len_t size) {
    auto& self = *static_cast<session*>(layer->sbiod_pvt);
    return self.guarded([&] {
      self.stream_.write({static_cast<const char*>(bytes), size}, self.limit_);
      return size;
    });
  }

  /// Keeps an exception from unwinding through the library.
  template <class Transfer>
  ber_slen_t guarded(Transfer transfer) noexcept {
    try {
      if (!stream_failure_)
        return static_cast<ber_slen_t>(transfer());
    } catch (...) {
      stream_failure_ = std::current_exception();
    }
    errno = ECONNRESET;
    return -1;
  }

  // After a failure the library may have dropped the stream, and would then
  // open a connection of its own.
  void begin(const patience& limit) {
    if (std::exchange(unfinished_, true))
      throw unavailable("the LDAP connection has failed before");
    limit_ = limit;
  }

  [[noreturn]] void fail_to_read() const {
    if (stream_failure_)
      std::rethrow_exception(stream_failure_);
    throw unavailable(
      "the server's answer is not LDAP, or is larger than 4 MiB");
  }

  void demand_sent(int code) const {
    if (stream_failure_)
      std::rethrow_exception(stream_failure_);
    if (code != LDAP_SUCCESS)
      ldap_verdict{code}.fail("LDAP request");
  }

  ldap_message next_message(int id) {
    // The callbacks do the waiting, and fail at the deadline. This timeout only
    // ends a call in which the library does not read.
    const auto left = std::chrono::ceil<std::chrono::seconds>(
      limit_.deadline - std::chrono::steady_clock::now());
    timeval timeout{.tv_sec = std::max<time_t>(0, left.count()) + 1,
                    .tv_usec = 0};
    LDAPMessage* received = nullptr;
    const int type =
      ldap_result(link_.get(), id, LDAP_MSG_ONE, &timeout, &received);
    ldap_message message{received, ldap_msgfree};
    if (type <= 0 || !message)
      fail_to_read();
    return message;
  }

  ldap_verdict finish(const ldap_message& message, ber_tag_t expected_type) {
    ldap_verdict verdict;
    char* text = nullptr;
    const bool is_valid =
      static_cast<ber_tag_t>(ldap_msgtype(message.get())) == expected_type
      && ldap_parse_result(link_.get(), message.get(), &verdict.code, nullptr,
                           &text, nullptr, nullptr, 0)
           == LDAP_SUCCESS;
    const std::unique_ptr<char, void (*)(void*)> owner{text, ldap_memfree};
    if (!is_valid)
      fail_to_read();
    verdict.diagnostic = text != nullptr ? text : "";
    unfinished_ = false;
    return verdict;
  }

  ldap_entry entry_of(LDAPMessage* message) const {
    BerElement* position = nullptr;
    berval name{};
    const int code = ldap_get_dn_ber(link_.get(), message, &position, &name);
    const std::unique_ptr<BerElement, void (*)(BerElement*)> owner{
      position, [](BerElement* element) { ber_free(element, 0); }};
    if (code != LDAP_SUCCESS)
      fail_to_read();
    ldap_entry entry;
    if (name.bv_val != nullptr)
      entry.dn.assign(name.bv_val, name.bv_len);
    for (;;) {
      berval* values = nullptr;
      if (ldap_get_attribute_ber(link_.get(), message, position, &name, &values)
          != LDAP_SUCCESS)
        fail_to_read();
      const std::unique_ptr<berval, void (*)(void*)> array{values, ber_memfree};
      if (name.bv_val == nullptr)
        return entry;
      auto& all = entry.attributes[lower_case({name.bv_val, name.bv_len})];
      for (const auto* at = values; at != nullptr && at->bv_val != nullptr;
           ++at)
        all.emplace_back(at->bv_val, at->bv_len);
    }
  }

  stream stream_;
  patience limit_{std::chrono::milliseconds{0}, {}};
  std::exception_ptr stream_failure_;
  bool unfinished_ = false; ///< a request has no final answer
  // The last member, because closing it writes to the stream.
  std::unique_ptr<LDAP, void (*)(LDAP*)> link_{
    nullptr, [](LDAP* link) { ldap_unbind_ext(link, nullptr, nullptr); }};
};

ldap_options ldap_options_of(const boost::json::object& checked) {
  auto tls = tls_options_of(checked);
  auto server = parse_endpoint(text_of(checked, "server"),
                               tls.enable ? 636 : 389, "server");
  ldap_options made{std::move(server), text_of(checked, "username"),
                    secret_of(checked, "password"), std::move(tls)};
  if (made.username.empty() != made.password.empty())
    throw bad_setting{
      "username, password: give both, or neither for anonymous searches"};
  return made;
}

bool is_ldap_dn(const std::string& text) {
  LDAPDN parsed = nullptr;
  const int code = ldap_str2dn(text.c_str(), &parsed, LDAP_DN_FORMAT_LDAP);
  ldap_dnfree(parsed);
  return code == LDAP_SUCCESS;
}

// The library's only public way to parse a filter without a server.
bool is_ldap_filter(const std::string& text) {
  start_ldap_library();
  LDAP* link = nullptr;
  if (ldap_initialize(&link, unreachable_url) != LDAP_SUCCESS)
    throw std::bad_alloc{};
  auto filter = text;
  berval encoded{};
  const int code =
    ldap_create_assertion_control_value(link, filter.data(), &encoded);
  ber_memfree(encoded.bv_val);
  ldap_unbind_ext(link, nullptr, nullptr);
  return code == LDAP_SUCCESS;
}

ldap_client::ldap_client(const ldap_options& options, const patience& limit)
  : session_{std::make_unique<session>(options, limit)} {}

ldap_client::~ldap_client() = default;

void ldap_client::bind_service(const ldap_options& options,
                               const patience& limit) {
  const auto verdict =
    session_->bind(options.username, options.password, limit);
  if (verdict.code != LDAP_SUCCESS)
    verdict.fail(options.username.empty()
                   ? std::string{"anonymous LDAP bind"}
                   : "LDAP bind as " + cited(options.username));
}

bool ldap_client::bind(const std::string& dn, std::string_view password,
                       const patience& limit) {
  if (dn.empty() || password.empty() || dn.find('\0') != std::string::npos)
    return false;
  const auto verdict = session_->bind(dn, std::string{password}, limit);
  // Directories give the last three for an entry without a password, a locked
  // one and a disabled one.
  for (const int refusal :
       {LDAP_INVALID_CREDENTIALS, LDAP_INAPPROPRIATE_AUTH,
        LDAP_CONSTRAINT_VIOLATION, LDAP_UNWILLING_TO_PERFORM})
    if (verdict.code == refusal)
      return false;
  // The diagnostic is left out, because it could repeat the password.
  if (verdict.code != LDAP_SUCCESS)
    ldap_verdict{verdict.code}.fail("LDAP bind");
  return true;
}

std::vector<ldap_entry> ldap_client::search(const ldap_search& request,
                                            const patience& limit) {
  return session_->search(request, limit);
}

} // namespace troupe::net::drivers
