#include "net/drivers/ldap_client.hpp"

#include "base/ascii.hpp"
#include "net/drivers/server_error.hpp"
#include "net/drivers/stream.hpp"

#include <cerrno>
#include <openldap.h>

namespace troupe::net::drivers {
namespace {

constexpr std::size_t ldap_message_max = 4 << 20;
/// The library wants an address, to which it must never connect by itself.
constexpr auto unreachable_url = "ldap://unused.invalid";

using ldap_message = std::unique_ptr<LDAPMessage, int (*)(LDAPMessage*)>;

/// The library's first call sets up its global state. It looks up the machine's
/// own name, so no reactor may make it.
void start_ldap_library() {
  [[maybe_unused]] static const int started = [] {
    int version = 0;
    return ldap_get_option(nullptr, LDAP_OPT_PROTOCOL_VERSION, &version);
  }();
}

struct ldap_verdict {
  int code = LDAP_OTHER;
  std::string diagnostic{};

  std::string reason(const std::string& operation) const {
    return operation + ": " + ldap_err2string(code)
           + (diagnostic.empty() ? "" : " (" + diagnostic + ")");
  }

  [[noreturn]] void fail(const std::string& operation) const {
    throw server_error{failure_kind(), reason(operation),
                       operation + ": " + ldap_err2string(code)};
  }

  outcome::kind failure_kind() const {
    if (code == LDAP_FILTER_ERROR) // an empty value can cause it
      return outcome::kind::rejected;
    for (const int lasting :
         {LDAP_INVALID_CREDENTIALS, LDAP_INAPPROPRIATE_AUTH,
          LDAP_INSUFFICIENT_ACCESS, LDAP_STRONG_AUTH_REQUIRED,
          LDAP_CONFIDENTIALITY_REQUIRED, LDAP_INVALID_DN_SYNTAX, LDAP_REFERRAL})
      if (code == lasting)
        return outcome::kind::misconfigured;
    return outcome::kind::unavailable;
  }
};

[[noreturn]] void fail_to_read() {
  throw unavailable("the server's answer is not LDAP, or is larger than 4 MiB");
}

/// Reads one whole message. RFC 4511, 5.1 allows only definite lengths.
std::string read_ldap_message(stream& from, const patience& limit) {
  std::string bytes;
  const auto read_more = [&](std::size_t count) {
    auto at = bytes.size();
    bytes.resize(at + count);
    while (at < bytes.size())
      at += from.read(std::span{bytes}.subspan(at), limit);
  };
  read_more(2);
  std::size_t size = static_cast<unsigned char>(bytes[1]);
  if (static_cast<unsigned char>(bytes[0]) != LDAP_TAG_MESSAGE || size > 0x84)
    fail_to_read();
  if (size >= 0x80) { // The low bits count the bytes of the length.
    read_more(std::exchange(size, 0) - 0x80);
    for (const char digit : std::string_view{bytes}.substr(2))
      size = size << 8 | static_cast<unsigned char>(digit);
  }
  if (size > ldap_message_max)
    fail_to_read();
  read_more(size);
  return bytes;
}

int ldap_message_id(std::string& bytes) {
  berval whole{bytes.size(), bytes.data()};
  const std::unique_ptr<BerElement, void (*)(BerElement*)> parser{
    ber_init(&whole), [](BerElement* element) { ber_free(element, 1); }};
  ber_int_t id = 0;
  if (!parser || ber_scanf(parser.get(), "{i", &id) == LBER_ERROR)
    fail_to_read();
  return id;
}

} // namespace

class ldap_client::session {
public:
  session(const ldap_options& options, const patience& limit)
    : stream_{options.server, options.tls, limit} {
    start_ldap_library();
    static Sockbuf_IO callbacks{set_up, nullptr, control, read, write, nullptr};
    const int version = LDAP_VERSION3;
    const int never = LDAP_DEREF_NEVER;
    LDAP* made = nullptr;
    Sockbuf* buffer = nullptr;
    if (ldap_init_fd(stream_.descriptor(), LDAP_PROTO_EXT, unreachable_url,
                     &made)
        != LDAP_SUCCESS)
      throw unavailable("libldap cannot start");
    link_.reset(made);
    if (ldap_get_option(made, LDAP_OPT_SOCKBUF, static_cast<void*>(&buffer))
          != LDAP_OPT_SUCCESS
        || ber_sockbuf_add_io(buffer, &callbacks, LBER_SBIOD_LEVEL_PROVIDER,
                              this)
             != 0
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
    demand_sent(
      ldap_search_ext(link_.get(), request.base_dn.c_str(),
                      request.base_only ? LDAP_SCOPE_BASE : LDAP_SCOPE_SUBTREE,
                      request.filter.c_str(), pointers.data(), 0, nullptr,
                      nullptr, &timeout, request.entries_max, &id));
    std::vector<ldap_entry> entries;
    for (;;) {
      const auto message = next_message(id);
      const auto type = static_cast<ber_tag_t>(ldap_msgtype(message.get()));
      if (type == LDAP_RES_SEARCH_ENTRY) {
        if (std::ssize(entries) < request.entries_max)
          entries.push_back(entry_of(message.get()));
      } else if (type != LDAP_RES_SEARCH_REFERENCE) {
        const auto verdict = finish(message, LDAP_RES_SEARCH_RESULT);
        if (verdict.code == LDAP_NO_SUCH_OBJECT && request.base_must_exist)
          throw misconfigured("the base " + cited(request.base_dn)
                              + " does not exist, or may not be searched; "
                                "correct the setting or the account's rights");
        if (verdict.code == LDAP_REFERRAL && request.base_only)
          return entries;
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

  /// Gives the library the message that was received, and then an end of file.
  static ber_slen_t read(Sockbuf_IO_Desc* layer, void* into, ber_len_t size) {
    auto& received = static_cast<session*>(layer->sbiod_pvt)->received_;
    const auto count = received.copy(static_cast<char*>(into), size);
    received.erase(0, count);
    return static_cast<ber_slen_t>(count);
  }

  /// No exception may unwind through the library.
  static ber_slen_t write(Sockbuf_IO_Desc* layer, void* bytes, ber_len_t size) {
    auto& self = *static_cast<session*>(layer->sbiod_pvt);
    try {
      if (!self.write_failure_) {
        self.stream_.write({static_cast<const char*>(bytes), size},
                           self.limit_);
        return static_cast<ber_slen_t>(size);
      }
    } catch (...) {
      self.write_failure_ = std::current_exception();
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

  void demand_sent(int code) const {
    if (write_failure_)
      std::rethrow_exception(write_failure_);
    if (code != LDAP_SUCCESS)
      ldap_verdict{code}.fail("LDAP request");
  }

  ldap_message next_message(int id) {
    received_ = read_ldap_message(stream_, limit_);
    // The library gets only answers, because a malformed notification (which
    // has the id 0) makes it abort the process.
    if (ldap_message_id(received_) != id)
      throw unavailable("the server sent a message that answers no request, "
                        "such as a notice of disconnection");
    timeval no_wait{};
    LDAPMessage* parsed = nullptr;
    const int type =
      ldap_result(link_.get(), id, LDAP_MSG_ONE, &no_wait, &parsed);
    ldap_message message{parsed, ldap_msgfree};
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
      auto& all =
        entry.attributes[base::lower_case({name.bv_val, name.bv_len})];
      for (const auto* at = values; at != nullptr && at->bv_val != nullptr;
           ++at)
        all.emplace_back(at->bv_val, at->bv_len);
    }
  }

  stream stream_;
  patience limit_{std::chrono::milliseconds{0}, {}};
  std::string received_; ///< the bytes that the library has not read yet
  std::exception_ptr write_failure_;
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
  if (!made.username.empty())
    made.gate = login_gate{"ldap", made.server.text(), made.username,
                           made.password, login_backoff::wait_max};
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
  options.gate.pass(limit, [&] {
    const auto verdict =
      session_->bind(options.username, options.password, limit);
    const auto operation = options.username.empty()
                             ? std::string{"anonymous LDAP bind"}
                             : "LDAP bind as " + cited(options.username);
    if (verdict.code == LDAP_INVALID_CREDENTIALS)
      throw refused_login{verdict.reason(operation)};
    if (verdict.code != LDAP_SUCCESS)
      verdict.fail(operation);
  });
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
