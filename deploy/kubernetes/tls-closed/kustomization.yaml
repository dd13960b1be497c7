# A cluster of three members with TLS, whose peer port accepts only the members' certificate:
#
#     kubectl create secret generic quorate-tls --from-file=tls.crt --from-file=tls.key --from-file=ca.crt
#     kubectl apply -k deploy/kubernetes/tls-closed
#
# The certificate must be valid for servers and for clients, and for the names quorate, quorate-0.quorate-members,
# quorate-1.quorate-members and quorate-2.quorate-members. Give users their own certificates, without those names.
#
# All members share that certificate, so one of its names identifies them. A cluster that runs ../tls needs no new one.
# Do not combine this with ETCD_PEER_CERT_ALLOWED_CN: a member refuses to start with both.
resources: [../tls]
patches:
  - target: { kind: StatefulSet, name: quorate }
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: { name: ETCD_PEER_CERT_ALLOWED_HOSTNAME, value: quorate-0.quorate-members }
