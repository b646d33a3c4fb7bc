# kube-apiserver on three members. It takes two minutes, so that only `ctest -C long` runs it, and it is skipped unless
# kube-apiserver is on the PATH.
raftkit_test_ports(port)
raftkit_test(cluster/kubernetes TIMEOUT 900
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/judge.py --server $<TARGET_FILE:kvstore> --port ${port}
          --directory ${CMAKE_CURRENT_BINARY_DIR}/data)

# The data of kube-apiserver moves from etcd to kvstore and back.
raftkit_test_ports(port)
raftkit_test(cluster/kubernetes_move TIMEOUT 600
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/move.py --kvstore $<TARGET_FILE:kvstore> --port ${port}
          --directory ${CMAKE_CURRENT_BINARY_DIR}/move.data)
