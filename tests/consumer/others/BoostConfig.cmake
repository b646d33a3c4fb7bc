# Stands in for a Boost that raftkit was not built with.
add_library(Boost::headers INTERFACE IMPORTED)
set(Boost_VERSION_STRING 1.999.0)
