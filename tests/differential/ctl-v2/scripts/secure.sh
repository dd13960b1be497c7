# TLS with certificates of clients.
etcdctl set a 1
etcdctl --ca-file $certificates/authority.crt set a 1
etcdctl --ca-file $certificates/authority.crt --cert-file $certificates/good.crt --key-file $certificates/good.key set a 1
ETCDCTL_CA_FILE=$certificates/authority.crt ETCDCTL_CERT_FILE=$certificates/good.crt ETCDCTL_KEY_FILE=$certificates/good.key etcdctl get a
ETCDCTL_CA_FILE=$certificates/authority.crt etcdctl --cert-file $certificates/good.crt --key-file $certificates/good.key cluster-health
ETCDCTL_CA_FILE=$certificates/authority.crt etcdctl --cert-file $certificates/good.crt --key-file $certificates/good.key member list
etcdctl --cert-file $certificates/good.crt --key-file $certificates/good.key get a
etcdctl --ca-file $certificates/missing.crt get a
etcdctl --ca-file $certificates/authority.crt --cert-file $certificates/good.crt get a
etcdctl --ca-file $certificates/authority.crt --cert-file $certificates/good.crt --key-file $certificates/authority.key get a
etcdctl --endpoints http://$endpoint get a
