/**
 * Another client in a process of its own. It reads one key over and over, keeps a lease alive, and reports its longest
 * waits.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import { utf8 } from '../../../dist/base/bytes.js';
import { KV, Lease, LeaseKeepAliveRequestSchema, Maintenance } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { Client } from '../../harness/client.js';

const everyMs = 5;
const client = await Client.connect(Number(process.argv[2]), 2);
const { ID } = await client.call(Lease.method.leaseGrant, { TTL: 10n });
await client.call(KV.method.put, { key: utf8('prober'), value: utf8('v'), lease: ID });
const { raftTerm } = await client.call(Maintenance.method.status, {});
const longest = { linearizable: 0, serializable: 0, failed: 0 };

async function get(name, serializable) {
  for (;;) {
    const beganMs = performance.now();
    try {
      await client.call(KV.method.range, { key: utf8('prober'), serializable });
    } catch {
      longest.failed++;
    }
    longest[name] = Math.max(longest[name], performance.now() - beganMs);
    await new Promise((resolve) => setTimeout(resolve, everyMs));
  }
}

void get('linearizable', false);
void get('serializable', true);
const keeper = client.open(Lease.method.leaseKeepAlive, { message() {}, ended() {} });
const keepAlive = toBinary(LeaseKeepAliveRequestSchema, create(LeaseKeepAliveRequestSchema, { ID }));
setInterval(() => keeper.send(keepAlive), 1000);
/**
 * An entry that is still being applied delays this response, and after a second the server refuses the request. So it
 * is repeated.
 */
async function timeToLive() {
  for (;;) {
    try {
      return (await client.call(Lease.method.leaseTimeToLive, { ID })).TTL;
    } catch {}
  }
}

process.on('message', async () => {
  const TTL = await timeToLive();
  const status = await client.call(Maintenance.method.status, {});
  process.send({ ...longest, isLeased: TTL > 0n, isLed: status.raftTerm === raftTerm && status.leader !== 0n });
  longest.linearizable = longest.serializable = longest.failed = 0;
});
process.send('ready');
