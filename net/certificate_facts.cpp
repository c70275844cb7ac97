#include "net/certificate_facts.hpp"

#include "base/secrets.hpp"
#include "net/pem_files.hpp"

#include <openssl/evp.h>

#include <array>

namespace troupe::net {

certificate_facts facts_of_certificate(const X509& certificate) {
  auto serial = base::to_hex(bytes_in(*X509_get0_serialNumber(&certificate)),
                             base::hex_case::upper);
  return {fingerprint_of(certificate),
          print_name(*X509_get_issuer_name(&certificate)), std::move(serial),
          unix_ms_of(X509_get0_notAfter(&certificate))};
}

std::string common_name_of(const X509& certificate) {
  const auto* name = X509_get_subject_name(&certificate);
  int last = -1;
  for (int i = -1;
       (i = X509_NAME_get_index_by_NID(name, NID_commonName, i)) >= 0;)
    last = i;
  if (last < 0)
    return {};
  return utf8_in(*X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, last)));
}

std::string fingerprint_of(const X509& certificate) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  X509_digest(&certificate, EVP_sha256(), digest.data(), &size);
  return base::to_hex({reinterpret_cast<const char*>(digest.data()), size});
}

} // namespace troupe::net
