#include "service/renewed_machine.hpp"

#include <utility>

#include "base/no_throw.hpp"

namespace raftkit::serving {

namespace {

Result<std::unique_ptr<StateMachine>> make_with(base::Renewal& renewal,
                                                const RenewedMachine::Factory& factory,
                                                const StateMachineHome& home) {
  base::Renewal* const outer = std::exchange(base::Renewal::current(), &renewal);
  auto made = base::no_throw(Errc::state_machine_failed, [&] { return factory(home); });
  base::Renewal::current() = outer;
  return made;
}

}  // namespace

Result<std::unique_ptr<StateMachine>> RenewedMachine::create(Factory factory,
                                                             const StateMachineHome& home) {
  base::Renewal renewal;
  auto made = make_with(renewal, factory, home);
  // A wrapper of the program's own may have a state that only its restore() has brought.
  if (!made || *made == nullptr || made->get() != renewal.holder) return made;
  return std::make_unique<RenewedMachine>(
      std::move(factory), home, std::move(renewal), *std::move(made));
}

RenewedMachine::RenewedMachine(Factory factory,
                               StateMachineHome home,
                               base::Renewal renewal,
                               std::unique_ptr<StateMachine> first)
    : StateMachineWrapper(first.get()),
      factory_(std::move(factory)),
      home_(std::move(home)),
      renewal_(std::move(renewal)) {
  objects_.push_back(std::move(first));
  home_.is_first_start = false;
  *renewal_.renew = [this] { return renew(); };
}

/// The first object goes last, because the store has its options.
RenewedMachine::~RenewedMachine() {
  while (!objects_.empty())
    objects_.pop_back();
}

Result<void> RenewedMachine::renew() {
  renewal_.holder = nullptr;
  auto made = make_with(renewal_, factory_, home_);
  if (!made) return std::move(made).error();
  if (*made == nullptr || made->get() != renewal_.holder) {
    return Error(Errc::state_machine_failed,
                 "after a restore, the factory must make a state machine on " + renewal_.directory +
                     " again");
  }
  wrap(*objects_.emplace_back(*std::move(made)));
  return {};
}

}  // namespace raftkit::serving
