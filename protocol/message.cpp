#include "protocol/message.hpp"

#include "protocol/block_cache.hpp"
#include "protocol/read_block.hpp"

#include <cstring>
#include <new>

namespace troupe::protocol {

message_ptr message::make(const message_options& options) {
  std::size_t properties_size = 0;
  for (const auto& run : options.properties)
    properties_size += run.size();
  const auto origin_size = static_cast<std::uint32_t>(options.origin.size());
  auto* const lender = options.source.block;
  std::uint8_t size_class = 0;
  auto* memory = block_cache::acquire(
    sizeof(message) + options.topic.size() + properties_size
      + (origin_size != 0 ? sizeof origin_size + origin_size : 0)
      + (lender != nullptr ? sizeof(loan) : options.payload.size()),
    size_class);
  auto* made = new (memory) message;
  made->size_class_ = size_class;
  made->topic_size_ = static_cast<std::uint16_t>(options.topic.size());
  made->properties_size_ = static_cast<std::uint32_t>(properties_size);
  made->payload_size_ = static_cast<std::uint32_t>(options.payload.size());
  made->qos_ = options.qos;
  made->retain_ = options.retain;
  made->has_expiry_ = options.message_expiry_interval.has_value();
  made->expiry_interval_ = options.message_expiry_interval.value_or(0);
  made->received_at_ = options.received_at;
  made->received_part_ = options.received_part;
  made->received_fraction_ = options.received_fraction;
  made->publisher_ = options.publisher;
  auto* at = reinterpret_cast<std::uint8_t*>(made + 1);
  if (lender != nullptr) {
    lender->lend();
    made->borrows_ = true;
    new (at) loan{options.source, options.payload.data()};
    at += sizeof(loan);
  }
  const auto copy = [&at](const void* from, std::size_t size) {
    if (size != 0)
      std::memcpy(at, from, size);
    at += size;
  };
  copy(options.topic.data(), options.topic.size());
  for (const auto& run : options.properties)
    copy(run.data(), run.size());
  if (origin_size != 0) {
    made->has_origin_ = true;
    copy(&origin_size, sizeof origin_size);
    copy(options.origin.data(), origin_size);
  }
  if (lender == nullptr) {
    made->payload_at_ =
      static_cast<std::uint32_t>(at - reinterpret_cast<std::uint8_t*>(made));
    copy(options.payload.data(), options.payload.size());
  }
  return message_ptr{made};
}

message_options message::parts() const noexcept {
  message_options same;
  same.topic = topic();
  same.payload = payload();
  same.properties[0] = properties();
  same.qos = qos();
  same.retain = retain();
  if (has_expiry_)
    same.message_expiry_interval = expiry_interval_;
  same.received_at = received_at();
  same.received_part = received_part();
  same.received_fraction = received_fraction();
  same.publisher = publisher();
  same.origin = origin();
  return same;
}

message_ptr message_ptr::kept() const {
  if (raw_ == nullptr || raw_->source() == nullptr)
    return *this;
  return message::make(raw_->parts());
}

void message_ptr::destroy(const message* last) noexcept {
  const auto size_class = last->size_class_;
  if (const auto* from = last->source())
    from->block->give_back();
  last->~message();
  block_cache::release(const_cast<message*>(last), size_class);
}

} // namespace troupe::protocol
