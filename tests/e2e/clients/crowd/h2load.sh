# `h2load.sh MESSAGE ENDPOINT CALLS ROUNDS`: nghttp2's load generator sends the same message over and over. Its exit
# code does not report failures, so the script checks the output.
total=$(($3 * $4))
h2load -n "$total" -c 1 -m "$3" -d "$1" -H 'content-type: application/grpc' -H 'te: trailers' "http://$2/etcdserverpb.KV/Put" |
  grep "^requests: .* $total succeeded, 0 failed"
