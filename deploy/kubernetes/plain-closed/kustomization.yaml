# A cluster of three members that only pods of its own namespace can use, and whose peer port only members can reach:
#
#     kubectl apply -k deploy/kubernetes/plain-closed
resources: [../plain, network-policy.yaml]
