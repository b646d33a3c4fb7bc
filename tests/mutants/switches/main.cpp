// Takes the place of tests/support/main.cpp: notes in the file $MISTAKES_REACHED which places each
// test case reaches, and how long it takes.
#define CATCH_CONFIG_MAIN
#define CATCH_CONFIG_EXTERNAL_INTERFACES
#include <chrono>
#include <fstream>
#include <string>

#include <catch2/catch.hpp>

#include "mistake.hpp"

class Notes final : public Catch::TestEventListenerBase {
 public:
  using TestEventListenerBase::TestEventListenerBase;

  void testCaseStarting(const Catch::TestCaseInfo& info) override {
    name_ = info.name;
    begin_ = std::chrono::steady_clock::now();
    for (auto& place : mistake::reached())
      place = false;
  }
  void testCaseEnded(const Catch::TestCaseStats& /*stats*/) override {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes it
    const char* path = std::getenv("MISTAKES_REACHED");
    if (path == nullptr) return;
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin_;
    std::ofstream notes(path, std::ios::app);
    notes << name_ << '\t' << took.count() << '\t';
    for (std::size_t place = 0; place < mistake::kPlaces; ++place) {
      if (mistake::reached()[place]) notes << place << ' ';
    }
    notes << '\n';
  }

 private:
  std::string name_;
  std::chrono::steady_clock::time_point begin_;
};

CATCH_REGISTER_LISTENER(Notes)

#if __has_include(<catch2/catch_all.hpp>)  // Catch2 3 ignores CATCH_CONFIG_MAIN
int main(int argc, char** argv) {
  return Catch::Session().run(argc, argv);
}
#endif
