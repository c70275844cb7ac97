#pragma once

#include "config/field.hpp"
#include "config/sections.hpp"

/// @file
/// The settings of device management.
namespace troupe::config {

template <>
inline constexpr std::string_view about<devices> =
  "Registered devices, their shadows and their jobs.";

template <>
inline const auto fields<devices> = field_list{
  field{&devices::request_rate, "request_rate", reload::cold,
        "Rate limit for the shadow and job requests of one device, per node. "
        "At the limit the broker pauses reading from the device, and the API "
        "answers with status 429. A gateway or backend is paused only when it "
        "exceeds its devices' limits by 100 times this rate.",
        "infinity"},
  field{&devices::max_open_jobs,
        "max_open_jobs",
        {1, 10'000, "jobs"},
        reload::cold,
        "Maximum number of running or paused jobs of each tenant, and of the "
        "head office. Further jobs are refused."},
  field{&devices::job_retention,
        "job_retention",
        {1s, 87'600h},
        reload::cold,
        "How long a job and its executions are kept after the job has ended."},
  field{&devices::job_stall_timeout,
        "job_stall_timeout",
        {1s, 8'760h},
        reload::cold,
        "How long a job may wait for devices without progress before it names "
        "them. Before its last stage, it also raises the alarm job_waiting."},
  field{&devices::import_max_size,
        "import_max_size",
        {1_MB, 4'096_MB},
        reload::cold,
        "Largest CSV file that an import accepts."},
  field{&devices::receipt_retention,
        "receipt_retention",
        {1s, 8'760h},
        reload::cold,
        "How long a receipt is kept after it has stopped waiting, and how long "
        "an idempotency key is remembered at least."},
  field{&devices::max_receipts,
        "max_receipts",
        {1, 1'000'000'000, "receipts"},
        reload::cold,
        "Maximum number of receipts and idempotency keys of each tenant, and "
        "of the head office. Each shard has an equal part, and refuses further "
        "messages that need one."},
  field{
    &devices::sole_authenticator, "sole_authenticator", reload::hot,
    "Allows listeners that other machines can reach although there are no "
    "users or back ends, so that only registered devices can log in there."}};

template <>
inline constexpr std::string_view about<device_files> =
  "Firmware files, and the listener from which devices download them.";

template <>
inline const auto fields<device_files> = field_list{
  field{&device_files::enable, "enable", reload::cold,
        "Whether the listener is opened. Jobs can refer to files only if it is "
        "open or `devices.files.public_url` is set."},
  field{
    &device_files::bind, "bind", reload::cold,
    "Address and port to listen on, in the same form as for MQTT listeners."},
  field{&device_files::tls, "tls", reload::cold,
        "Whether the listener uses HTTPS; `https.ssl_options` has its "
        "certificate."},
  field{&device_files::public_url, "public_url", reload::cold,
        "The URL under which devices reach the listener, such as that of a "
        "load balancer. By default it is the listener's address."},
  field{&device_files::max_connections,
        "max_connections",
        {1, 1'000'000, "connections"},
        reload::cold,
        "Maximum number of connections to the listener."},
  field{&device_files::url_lifetime,
        "url_lifetime",
        {1s, 168h},
        reload::cold,
        "How long a signed URL is valid."},
  field{&device_files::upload_rate,
        "upload_rate",
        {64_KB, 1'024_MB},
        reload::cold,
        "How many bytes per second this node writes of uploaded files."},
  field{&device_files::max_total_size,
        "max_total_size",
        {1_MB, 1'048'576_MB},
        reload::cold,
        "Maximum size of all files together. Further uploads are refused."}};

template <>
inline constexpr std::string_view about<device_renewal> =
  "The CA that signs new certificates for connected devices.";

template <>
inline const auto fields<device_renewal> = field_list{
  field{&device_renewal::enable, "enable", reload::cold,
        "Whether the broker answers signing requests on "
        "`$aws/certificates/create-from-csr/json`. It needs either `url` or "
        "`ca_certfile`."},
  field{&device_renewal::url,
        "url",
        {0, 4'096, "bytes"},
        reload::hot,
        "The address of the CA's HTTP service."},
  secret(field{&device_renewal::token,
               "token",
               {0, 4'096, "bytes"},
               reload::hot,
               "The bearer token for that service, or `file://PATH` for the "
               "content of a file."}),
  secret(
    field{&device_renewal::headers, "headers", reload::hot,
          "Further headers, such as `X-API-Key: ${token}`. One with `${token}` "
          "replaces the bearer header."}),
  secret(field{
    &device_renewal::body,
    "body",
    {0, 16'384, "bytes"},
    reload::hot,
    "The request as JSON with placeholders such as `${csr}`. By default it "
    "has a member for each placeholder."}),
  field{&device_renewal::certificate_path,
        "certificate_path",
        {1, 1'024, "bytes"},
        reload::hot,
        "Where a JSON answer has the certificate, such as `data.certificate`."},
  field{&device_renewal::cacertfile,
        "ssl.cacertfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file of the CAs that may sign the service's own certificate, "
        "instead of the system's."},
  field{&device_renewal::certfile,
        "ssl.certfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file of the certificate to present to the service."},
  field{&device_renewal::keyfile,
        "ssl.keyfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file of that certificate's key."},
  field{&device_renewal::ca_certfile,
        "ca_certfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file of a CA with which the broker itself signs, for trials."},
  field{&device_renewal::ca_keyfile,
        "ca_keyfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file of that CA's key, not encrypted."},
  field{&device_renewal::validity,
        "validity",
        {1h, 87'600h},
        reload::hot,
        "How long a new certificate is valid. An HTTP service may choose "
        "another time."},
  field{&device_renewal::timeout,
        "timeout",
        {100ms, 60s},
        reload::hot,
        "How long a request may wait in the queue, and how long the service "
        "may then take."},
  field{&device_renewal::device_rate, "device_rate", reload::cold,
        "Rate limit for the signing requests of one device, per node. Further "
        "requests are rejected.",
        "infinity"},
  field{&device_renewal::node_rate, "node_rate", reload::cold,
        "Rate limit for this node's requests to the CA. Further requests wait "
        "in a queue.",
        "infinity"}};

} // namespace troupe::config
