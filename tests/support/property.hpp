// RapidCheck's properties in Catch2's test cases.
#pragma once

#include <string>
#include <utility>

#include <catch2/catch.hpp>
#include <rapidcheck.h>

namespace raftkit::test {

/// Checks a property in a section of its own. RapidCheck prints the counterexample and the seed.
/// Its own adapter does the same, but not every distribution ships it.
template <class Property>
void check_property(const std::string& description, Property&& property) {
  SECTION(description) {
    REQUIRE(rc::check(description, std::forward<Property>(property)));
  }
}

}  // namespace raftkit::test
