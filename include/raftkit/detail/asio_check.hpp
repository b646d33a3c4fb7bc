// Makes the linker refuse a program whose Asio differs from raftkit's.
//
// Asio is compiled into both, which share its objects and inline functions. The error is an
// undefined reference to a function whose name begins with build_raftkit_with_this.
#pragma once

#include <version>

#include <boost/version.hpp>

namespace raftkit::detail {

// A macro counts only if it has an effect on Linux, with this release of Boost.
inline constexpr unsigned long long kAsioMacros =
    0
#if defined(BOOST_ASIO_ENABLE_HANDLER_TRACKING) || defined(BOOST_ASIO_CUSTOM_HANDLER_TRACKING)
    + 1
#endif
#if defined(BOOST_ASIO_DISABLE_THREADS) || defined(BOOST_DISABLE_THREADS)
    + 2
#endif
#ifdef BOOST_ASIO_DISABLE_EPOLL
    + 4
// Beside epoll, io_uring only adds files.
#if defined(BOOST_ASIO_HAS_IO_URING) && BOOST_VERSION >= 107800
    + 16
#endif
#endif
#ifdef BOOST_ASIO_USE_TS_EXECUTOR_AS_DEFAULT
    + 32
#endif
#if defined(BOOST_ASIO_ENABLE_BUFFER_DEBUGGING) || defined(_GLIBCXX_DEBUG)
    + 64
#endif
#ifdef BOOST_ASIO_DISABLE_SMALL_BLOCK_RECYCLING
    + 128
#endif
#ifdef BOOST_ASIO_DISABLE_THREAD_KEYWORD_EXTENSION
    + 256
#endif
#if defined(BOOST_ASIO_DISABLE_STD_ALIGNED_ALLOC) && BOOST_VERSION >= 107700
    + 512
#endif
// Asio defines this one itself, as 2.
#if defined(BOOST_ASIO_RECYCLING_ALLOCATOR_CACHE_SIZE) && \
    BOOST_ASIO_RECYCLING_ALLOCATOR_CACHE_SIZE != 2 && BOOST_VERSION >= 107700
    + 1'024ULL * BOOST_ASIO_RECYCLING_ALLOCATOR_CACHE_SIZE
#endif
    ;

template <int BoostRelease, unsigned long long AsioMacros>
bool build_raftkit_with_this_boost_release_and_these_asio_macros() noexcept;

static const bool kIsAsioChecked =
    build_raftkit_with_this_boost_release_and_these_asio_macros<BOOST_VERSION / 100, kAsioMacros>();

}  // namespace raftkit::detail
