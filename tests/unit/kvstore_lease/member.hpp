// A minimal cluster member for lease tests, with a manual clock.
#pragma once

#include <memory>
#include <utility>

#include "lease/lessor.hpp"
#include "unit/kvstore/machine.hpp"

namespace kvstore::test {

using namespace std::chrono_literals;
using lease::Clock;
using lease::Lessor;
using lease::LessorOptions;

class Member {
 public:
  explicit Member(LessorOptions options = {}) : options_(std::move(options)) {
    options_.now = [this] { return now_; };
    open();
  }
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;
  Member(Member&&) = delete;
  Member& operator=(Member&&) = delete;
  ~Member() { lessor_->follow(); }  // as a server that ends: renewals that wait keep it alive

  void restart() {
    lessor_->follow();
    lessor_.reset();
    machine_.reopen();
    open();
  }
  void advance(Clock::duration time) { now_ += time; }
  [[nodiscard]] Clock::time_point now() const { return now_; }

  Machine& machine() { return machine_; }
  Lessor& lessor() { return *lessor_; }
  [[nodiscard]] const std::shared_ptr<Lessor>& shared_lessor() const { return lessor_; }

 private:
  void open() { lessor_ = Lessor::open(*machine_, options_).value(); }

  LessorOptions options_;
  Clock::time_point now_{1000s};
  Machine machine_;
  std::shared_ptr<Lessor> lessor_;
};

}  // namespace kvstore::test
