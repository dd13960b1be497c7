# Settings of one member. All flags of docs/reference/flags.md are also keys here. With this file, other flags and ETCD_* variables
# have no effect. Durations are like 10m, or nanoseconds as in etcd.
#
# For the service, copy it to /etc/quorate.yaml and set ETCD_CONFIG_FILE in /etc/default/quorate.

name: m1
data-dir: /var/lib/quorate

# Where clients connect, and which addresses they are told.
listen-client-urls: http://localhost:2379
advertise-client-urls: http://localhost:2379

# Where other members connect. This cluster has only one. For three, use the addresses of the machines, and on each of
# them the same list:
#
#   initial-cluster: m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380
listen-peer-urls: http://localhost:2380
initial-advertise-peer-urls: http://localhost:2380
initial-cluster: m1=http://localhost:2380
initial-cluster-state: new

# Old revisions of keys are dropped after this many hours.
auto-compaction-mode: periodic
auto-compaction-retention: "1"

# At this size of the data, writes are refused until an operator makes room. This is 8 GiB.
quota-backend-bytes: 8589934592

# TLS. The group quorate must be able to read the files. Files that are replaced take effect without a restart.
#
#   client-transport-security:
#     cert-file: /etc/quorate/tls.crt
#     key-file: /etc/quorate/tls.key
#     trusted-ca-file: /etc/quorate/ca.crt
#     client-cert-auth: true
#   peer-transport-security:
#     cert-file: /etc/quorate/tls.crt
#     key-file: /etc/quorate/tls.key
#     trusted-ca-file: /etc/quorate/ca.crt
#     client-cert-auth: true
#     # The peer port serves all data, so it must accept only members. Give their certificates this common name.
#     allowed-cn: [quorate-member]
