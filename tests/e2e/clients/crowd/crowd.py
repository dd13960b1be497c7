"""`crowd.py ENDPOINT CALLS ROUNDS`: grpcio (gRPC's C core) repeatedly makes CALLS concurrent calls on one connection."""

import sys

import grpc

endpoint, calls, rounds = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
channel = grpc.insecure_channel(endpoint)
put = channel.unary_unary("/etcdserverpb.KV/Put")
get = channel.unary_unary("/etcdserverpb.KV/Range")
failed = 0
for _ in range(rounds):
    begun = []
    for i in range(calls):
        key = b"python/%d" % i
        key = bytes([0x0A, len(key)]) + key
        begun.append(put.future(key + b"\x12\x01x", timeout=600) if i % 2 else get.future(key, timeout=600))
    for call in begun:
        error = call.exception()
        if error is not None:
            failed += 1
            if failed < 4:
                print(error)
print(failed, "failed")
sys.exit(1 if failed else 0)
