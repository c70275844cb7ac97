#pragma once

#include "config/field.hpp"
#include "config/sections.hpp"

/// @file
/// The settings of the link to the broker from which a fleet moves.
namespace troupe::config {

template <>
inline constexpr std::string_view about<move_link> =
  "The [link to EMQX 4](move.md) while a fleet moves. Give every node the same "
  "section.";

template <>
inline const auto fields<move_link> = field_list{
  field{&move_link::server,
        "server",
        {0, 4'096, "bytes"},
        reload::hot,
        "The MQTT listener of the other broker, as `HOST:PORT` or "
        "`mqtts://HOST:PORT`. Any setting of `ssl` implies TLS, unless this "
        "begins with `mqtt://`. If this is empty, there is no link."},
  field{&move_link::username,
        "username",
        {0, 4'096, "bytes"},
        reload::hot,
        "A superuser of the other broker."},
  secret(field{&move_link::password,
               "password",
               {0, 4'096, "bytes"},
               reload::hot,
               "The password of that user, or `file://PATH` for the content "
               "of a file."}),
  field{&move_link::api,
        "api",
        {0, 4'096, "bytes"},
        reload::hot,
        "The address of the other broker's HTTP API, such as "
        "`http://emqx.example.org:8081`."},
  secret(field{&move_link::api_key,
               "api_key",
               {0, 4'096, "bytes"},
               reload::hot,
               "An application of that API as `ID:SECRET`, or `file://PATH` "
               "for the content of a file."}),
  field{&move_link::topics, "topics", reload::hot,
        "The topic filters whose messages cross in both directions, such as "
        "`cmd/#`. No topic may match two of them."},
  field{&move_link::all_tenants, "all_tenants", reload::hot,
        "Whether a filter may begin with a wildcard, which also matches the "
        "topics of every tenant."},
  field{&move_link::clientid_prefix,
        "clientid_prefix",
        {1, 64, "bytes"},
        reload::hot,
        "The prefix of the link's client IDs. Clusters that link to the same "
        "broker need different prefixes."},
  field{&move_link::tls_verify, "ssl.verify", reload::hot,
        "Whether the certificate and its name are verified, for `mqtts://` "
        "and `https://`."},
  field{&move_link::cacertfile,
        "ssl.cacertfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file of the CAs to trust instead of the system's."},
  field{&move_link::certfile,
        "ssl.certfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file of the certificate to present to the server."},
  field{&move_link::keyfile,
        "ssl.keyfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file of that certificate's key."},
  field{&move_link::server_name,
        "ssl.server_name_indication",
        {0, 255, "bytes"},
        reload::hot,
        "The name in the server's certificate, if it is not the host's."}};

} // namespace troupe::config
