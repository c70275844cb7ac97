#pragma once
// The fields of `device_view`, for the routes that answer with devices.

#include "admin/api/api_call.hpp"

namespace troupe::admin {

inline constexpr api_field generated_secret_field =
  text("secret", "Only in the answer that has generated it");

inline constexpr api_field device_credential_fields[] = {
  text("id", "Names the credential within its device").must(),
  text("type", "How the device logs in with it")
    .one_of("secret|signed|certificate")
    .must(),
  text("fingerprint", "The SHA-256 of the only certificate that fits")
    .or_null(),
  text("created_at", "When it was added").or_null(),
  boolean(
    "pending",
    "Whether its first use will retire the earlier secrets or certificates")
    .must(),
  generated_secret_field};

inline constexpr api_field device_certificate_fields[] = {
  text("issuer", "The name of its CA").must(),
  text("serial", "Its serial number, in hexadecimal capitals").must(),
  text("fingerprint", "Its SHA-256").must(),
  text("expires_at", "When it expires").must()};

inline constexpr api_field device_view_fields[] = {
  text("name", "The name, which is also the Client Identifier").must(),
  text("kind", "The name of its kind").must(),
  text("group", "The path of its group").or_null(),
  integer("group_id", "The ID of its group").or_null(),
  text("namespace", "Its group's tenant; empty for the head office").must(),
  boolean("enabled", "Whether it may log in").must(),
  text("gateway", "The device that may use its topics").or_null(),
  map("attributes", "Texts by name").must(),
  object("credentials", "At most two, and the pending ones",
         device_credential_fields)
    .many()
    .must(),
  object("certificate", "The certificate of its last connection",
         device_certificate_fields)
    .or_null(),
  text("status", "Its presence").one_of("never|online|offline").must(),
  boolean("missing", "Whether it is offline for its kind's missing_after")
    .must(),
  text("connected_at", "When it connected last").or_null(),
  text("disconnected_at", "When it disconnected last").or_null(),
  text("disconnect_reason", "Why it disconnected last").or_null(),
  text("address", "The address that it connected from last").or_null(),
  text("created_at", "When it was registered").or_null(),
  text("updated_at", "When it was changed last").or_null(),
  integer("version", "Counts its changes, but not those of presence").must(),
  generated_secret_field};

inline constexpr api_field device_count_fields[] = {
  integer("total", "The sum of online, offline and never").must(),
  integer("online", "The devices that are connected").must(),
  integer("offline", "The devices that were connected").must(),
  integer("never", "The devices that have never connected").must(),
  integer("missing", "The offline devices that are missing").must(),
  integer("disabled", "The devices that may not log in").must()};
inline constexpr api_field device_counts_field =
  object("counts", "Its devices by presence", device_count_fields).must();

} // namespace troupe::admin
