#pragma once
// Actors that live on one reactor for all of their life.

#include "actors/runtime/interface.hpp"

#include <caf/actor.hpp>
#include <caf/actor_config.hpp>
#include <caf/actor_system.hpp>
#include <caf/mailbox_element.hpp>
#include <caf/make_actor.hpp>
#include <caf/monitorable_actor.hpp>
#include <caf/replies_to.hpp>
#include <caf/resumable.hpp>
#include <caf/typed_actor.hpp>

#include <atomic>
#include <cstdint>
#include <utility>

namespace troupe::actors {

template <class Interface>
struct typed_handle;
template <class... Messages>
struct typed_handle<interface<Messages...>> {
  using type = caf::typed_actor<caf::reacts_to<Messages>...>;
};
/// The handle to send the messages of an `interface` to.
template <class Interface>
using actor_of = typename typed_handle<Interface>::type;

class event_loop;
enum class actor_kind : std::uint8_t;

/// A small CAF actor for what exists once per client. It has a handle, can be
/// linked and monitored; instead of behaviours, requests and streams it has
/// `receive`, called on its reactor's thread. Code on that thread may also call
/// its methods directly; everybody else sends. See `typed_pinned_actor`.
///
/// An event-based actor of CAF 0.17 takes 1.1 KB before it holds anything,
/// this one a quarter of it.
class pinned_actor : public caf::monitorable_actor, public caf::resumable {
public:
  pinned_actor(caf::actor_config& config, event_loop& on);
  ~pinned_actor() override;

  using actor_handle = caf::actor;

  using caf::abstract_actor::enqueue;
  void enqueue(caf::mailbox_element_ptr mail, caf::execution_unit*) override;

  resume_result resume(caf::execution_unit*, std::size_t) override;
  subtype_t subtype() const override { return scheduled_actor; }
  void intrusive_ptr_add_ref_impl() override;
  void intrusive_ptr_release_impl() override;

  /// Handles the mail that has arrived, ahead of the actor's place in the run
  /// queue. On the reactor's thread, outside of this actor's methods.
  void handle_mail();

  event_loop& loop() const noexcept { return loop_; }

  /// Ends the actor: mail that is still to come is dropped. The memory goes
  /// with the last handle, so the caller's frame may still use it if it holds
  /// one. On the reactor's thread.
  void quit(caf::error reason = {});
  bool ended() const noexcept { return ended_; }

  /// Under which kind its mail is counted.
  virtual actor_kind kind() const noexcept;

protected:
  /// Logs an exception. If all clients need this actor, the process ends.
  void report_crash(std::string_view what);
  /// One message, on the reactor's thread. An exception ends this actor, see
  /// `report_crash`. By default an actor takes exit messages and no
  /// others.
  virtual void receive(caf::type_erased_tuple&) {}
  /// Called once when the actor ends, whatever the cause.
  virtual void on_end() {}

private:
  event_loop& loop_;
  /// Mail in reverse order; `idle` when nobody has scheduled the actor.
  std::atomic<caf::mailbox_element*> mail_;
  bool ended_ = false;
};

/// A pinned actor of the layer that knows its reactor as a `Reactor`.
template <class Reactor>
class pinned_on : public pinned_actor {
public:
  pinned_on(caf::actor_config& config, Reactor& on)
    : pinned_actor(config, on) {}
  Reactor& here() const noexcept { return static_cast<Reactor&>(loop()); }
};

/// A pinned actor that takes the messages of an `interface`: `Self::handle` is
/// called with each. `Base` is `pinned_actor` or derived from it.
template <class Self, class Interface, class Base>
class typed_pinned_actor;

template <class Self, class Base, class... Messages>
class typed_pinned_actor<Self, interface<Messages...>, Base> : public Base {
public:
  using actor_handle = actor_of<interface<Messages...>>;
  using Base::Base;

private:
  void receive(caf::type_erased_tuple& content) final {
    static_cast<void>((take<Messages>(content) || ...));
  }
  template <class T>
  bool take(caf::type_erased_tuple& content) {
    if (!content.match_elements<T>())
      return false;
    static_cast<Self*>(this)->handle(content.get_as<T>(0));
    return true;
  }
};

/// A new pinned actor: its handle keeps it alive.
template <class T>
struct pinned {
  typename T::actor_handle handle;
  T* self = nullptr;
};

/// Makes a pinned actor; the first argument of `T` after the config is its
/// reactor. May be called on any thread.
template <class T, class... Ts>
pinned<T> spawn_pinned(caf::actor_system& system, Ts&&... xs) {
  caf::actor_config config;
  auto handle = caf::make_actor<T, typename T::actor_handle>(
    system.next_actor_id(), system.node(), &system, config,
    std::forward<Ts>(xs)...);
  auto* made = static_cast<T*>(caf::actor_cast<caf::abstract_actor*>(handle));
  made->register_at_system();
  return {std::move(handle), made};
}

} // namespace troupe::actors
