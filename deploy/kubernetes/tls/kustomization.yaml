# The base of ../tls-closed. Apply that instead: with these manifests alone, any user's certificate can read all data at
# the peer port.
resources: [quorate.yaml]
