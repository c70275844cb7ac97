#include "rules/connectors/kafka/kerberos_login.hpp"

#include "net/drivers/login_gate.hpp"
#include "rules/connectors/rendering.hpp"

#include <atomic>
#include <future>
#include <gssapi/gssapi_ext.h>
#include <gssapi/gssapi_krb5.h>
#include <krb5.h>
#include <sys/stat.h>
#include <thread>
#include <unistd.h>

namespace troupe::rules::connectors {
namespace {

std::string new_ticket_cache() {
  static std::atomic<std::uint64_t> count{0};
  return "MEMORY:troupe-" + std::to_string(++count);
}

std::string kerberos_error_text(OM_uint32 major, OM_uint32 minor) {
  OM_uint32 unused = 0;
  OM_uint32 position = 0;
  gss_buffer_desc buffer{0, nullptr};
  gss_display_status(&unused, minor != 0 ? minor : major,
                     minor != 0 ? GSS_C_MECH_CODE : GSS_C_GSS_CODE, nullptr,
                     &position, &buffer);
  std::string text{static_cast<const char*>(buffer.value), buffer.length};
  gss_release_buffer(&unused, &buffer);
  return text;
}

[[noreturn]] void throw_kerberos_error(const std::string& principal,
                                       OM_uint32 major, OM_uint32 minor) {
  const auto start = "no Kerberos ticket for " + cited(principal) + ": ";
  const auto reason = start + kerberos_error_text(major, minor);
  switch (static_cast<krb5_error_code>(minor)) {
  case KRB5_KDC_UNREACH:
  case KRB5KDC_ERR_SVC_UNAVAILABLE:
    throw unavailable(reason);
  case KRB5KDC_ERR_PREAUTH_FAILED:
  case KRB5KDC_ERR_CLIENT_REVOKED:
  case KRB5KRB_AP_ERR_BAD_INTEGRITY:
    throw refused_login{reason};
  case KRB5_FCC_NOFILE: // The library has not tried to fill the empty cache.
    throw misconfigured(start
                        + "kerberos_keytab_file has no key of this principal");
  default:
    throw misconfigured(reason);
  }
}

/// The client's side of a GSSAPI security context.
class gss_client {
public:
  explicit gss_client(std::string service) : service_{std::move(service)} {
    gss_buffer_desc name{service_.size(), service_.data()};
    take_output(
      gss_import_name(&minor_, &name, GSS_C_NT_HOSTBASED_SERVICE, &target_));
  }
  gss_client(const gss_client&) = delete;
  gss_client& operator=(const gss_client&) = delete;
  ~gss_client() {
    gss_delete_sec_context(&minor_, &context_, nullptr);
    gss_release_name(&minor_, &target_);
  }

  bool is_established() const { return is_established_; }

  /// Only the first call, which has no challenge, can ask the KDC.
  std::string answer(std::string challenge) {
    gss_buffer_desc input{challenge.size(), challenge.data()};
    const auto major = gss_init_sec_context(
      &minor_, nullptr, &context_, target_, gss_mech_krb5,
      GSS_C_MUTUAL_FLAG | GSS_C_SEQUENCE_FLAG | GSS_C_INTEG_FLAG, 0, nullptr,
      &input, nullptr, &output_, nullptr, nullptr);
    is_established_ = major == GSS_S_COMPLETE;
    return take_output(major);
  }

  /// Kafka protects its connections with TLS, and has no layer of SASL.
  std::string decline_security_layers(std::string offer) {
    gss_buffer_desc input{offer.size(), offer.data()};
    take_output(
      gss_unwrap(&minor_, context_, &input, &output_, nullptr, nullptr));
    char no_layer[] = {1, 0, 0, 0};
    input = {sizeof no_layer, no_layer};
    return take_output(gss_wrap(&minor_, context_, 0, GSS_C_QOP_DEFAULT, &input,
                                nullptr, &output_));
  }

private:
  std::string take_output(OM_uint32 major) {
    const auto* first = static_cast<const char*>(output_.value);
    std::string token(first, first + output_.length);
    OM_uint32 unused = 0;
    gss_release_buffer(&unused, &output_);
    if (GSS_ERROR(major) != 0)
      throw_kerberos_error(service_, major, minor_);
    return token;
  }

  std::string service_;
  gss_name_t target_ = nullptr;
  gss_ctx_id_t context_ = nullptr;
  gss_buffer_desc output_{0, nullptr};
  OM_uint32 minor_ = 0;
  bool is_established_ = false;
};

} // namespace

kerberos_login::kerberos_login(std::string principal, const std::string& keytab)
  : principal_{std::move(principal)},
    keytab_{"FILE:" + keytab},
    cache_{new_ticket_cache()} {
  if (has_control(principal_))
    throw bad_setting{
      "authentication.kerberos_principal: must have no control character"};
  struct stat file {};
  if (has_control(keytab) || ::stat(keytab.c_str(), &file) != 0
      || !S_ISREG(file.st_mode) || ::access(keytab.c_str(), R_OK) != 0)
    throw bad_setting{"authentication.kerberos_keytab_file: " + cited(keytab)
                      + " is no file that the broker's user can read"};
}

kerberos_login::~kerberos_login() {
  krb5_context context = nullptr;
  if (krb5_init_context(&context) != 0)
    return;
  if (krb5_ccache cache = nullptr;
      krb5_cc_resolve(context, cache_.c_str(), &cache) == 0)
    krb5_cc_destroy(context, cache);
  krb5_free_context(context);
}

void kerberos_login::use_on_this_thread() const {
  const std::lock_guard lock(mutex_);
  OM_uint32 minor = 0;
  auto text = principal_;
  gss_buffer_desc buffer{text.size(), text.data()};
  gss_name_t name = nullptr;
  gss_cred_id_t credentials = nullptr;
  gss_key_value_element_desc places[] = {{"client_keytab", keytab_.c_str()},
                                         {"ccache", cache_.c_str()}};
  const gss_key_value_set_desc store{2, places};
  auto major = gss_krb5_ccache_name(&minor, cache_.c_str(), nullptr);
  if (major == GSS_S_COMPLETE)
    major = gss_import_name(&minor, &buffer, GSS_KRB5_NT_PRINCIPAL_NAME, &name);
  if (major == GSS_S_COMPLETE)
    major =
      gss_acquire_cred_from(&minor, name, 0, gss_mech_set_krb5, GSS_C_INITIATE,
                            &store, &credentials, nullptr, nullptr);
  OM_uint32 unused = 0;
  gss_release_cred(&unused, &credentials);
  gss_release_name(&unused, &name);
  if (major != GSS_S_COMPLETE)
    throw_kerberos_error(principal_, major, minor);
}

std::string kerberos_login::log_in(const std::string& host,
                                   const sasl_step& exchange,
                                   const patience& limit) const {
  const auto client = std::make_shared<gss_client>("kafka@" + host);
  // The library's wait for a silent KDC cannot be interrupted.
  std::packaged_task<std::string()> ask_kdc{
    [self = shared_from_this(), client] {
      self->use_on_this_thread();
      return client->answer({});
    }};
  auto ticket = ask_kdc.get_future();
  std::thread{std::move(ask_kdc)}.detach();
  while (ticket.wait_for(limit.slice()) != std::future_status::ready)
    if (limit.over())
      throw unavailable("no Kerberos ticket for " + cited(principal_)
                        + ": the KDC does not answer in time");
  auto challenge = exchange(ticket.get());
  while (!client->is_established())
    challenge = exchange(client->answer(challenge));
  return client->decline_security_layers(challenge);
}

} // namespace troupe::rules::connectors
