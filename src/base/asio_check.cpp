#include "raftkit/detail/asio_check.hpp"

namespace raftkit::detail {

template <int BoostRelease, unsigned long long AsioMacros>
bool build_raftkit_with_this_boost_release_and_these_asio_macros() noexcept {
  return true;
}

template bool build_raftkit_with_this_boost_release_and_these_asio_macros<BOOST_VERSION / 100,
                                                                          kAsioMacros>() noexcept;

}  // namespace raftkit::detail
