# The same cluster with TLS for clients and members:
#
#     kubectl create secret generic quorate-tls --from-file=tls.crt --from-file=tls.key --from-file=ca.crt
#     kubectl apply -k deploy/kubernetes/tls
#
# Members also connect to each other with this certificate, so it must be valid for servers and for clients, and for the
# names quorate, quorate-0.quorate-members, quorate-1.quorate-members and quorate-2.quorate-members.
resources: [quorate.yaml]
