// Proves: a gRPC proxy with 256 MiB of memory survives transactions of any width and depth, which are refused.
import { equal, notEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { KV } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { Client } from '../../harness/client.js';
import { startMember } from '../../harness/member.js';
import { defer } from '../../harness/scope.js';
import { nestedTxn } from './grpc-request.js';
import { checkMemory, grpcProxyArgs, startSmallProxy } from './small-member.js';

/** Each operation deletes the key `k`. */
const wideTxn = Uint8Array.from(Buffer.alloc(7 * 200_000, Buffer.of(0x12, 5, 0x1a, 3, 0x0a, 1, 0x6b)));

for (const flags of [[], ['--namespace=a/']]) {
  test(`the gRPC proxy ${flags}`, { skip: process.platform !== 'linux', timeout: 120_000 }, async (t) => {
    const member = await startMember(t);
    const proxy = await startSmallProxy(t, (address) => [...grpcProxyArgs(t, member, address), ...flags]);
    const client = await Client.connect(proxy.port);
    defer(t, () => client.close());
    // A write has more to do if the proxy has cached a read.
    const read = () => client.ask(KV.method.range, Uint8Array.of(0x0a, 1, 0x6b, 0x38, 1));
    for (const request of [nestedTxn(200), nestedTxn(1000), nestedTxn(4900), nestedTxn(6000), wideTxn]) {
      await read();
      const { code, text } = await client.ask(KV.method.txn, request);
      notEqual(code, 0);
      equal((await read()).code, 0, `after "${text}"`);
    }
    checkMemory(t, proxy.pid);
  });
}
