// Proves: a server requests a turn when background work can continue, and only then.
import { deepEqual, equal, fail, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../base/bytes.js';
import { type ClusterId, type MemberId, noLease } from '../base/ids.js';
import { silentLogger } from '../base/logger.js';
import { Watch } from '../gen/etcdserverpb/rpc_pb.js';
import { memberDefaults } from '../member/config/options.js';
import { emptyLog } from '../member/log/recovered-log.js';
import { noPeers } from '../member/ports/peers.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import { TypedCall } from './fixtures/memory-servers.js';
import { noProcess } from './fixtures/no-process.js';
import { plainPasswords } from './fixtures/plain-passwords.js';
import { Server, type ServerOptions } from './server.js';

const key = utf8('key');
const id = 1n as MemberId;
const options: ServerOptions = {
  member: {
    ...memberDefaults,
    memberId: id,
    clusterId: 1n as ClusterId,
    name: 'm',
    clientUrls: [],
    compactionBatchLimit: 1,
  },
  maxTxnOps: 128,
  progressNotifyMs: 5000,
  warningUnaryMs: Number.POSITIVE_INFINITY,
  grpc: {},
  endpoints: { rules: { cors: [], hostWhitelist: [] }, extensiveMetrics: false, gateway: false, features: [] },
  hasHttpPorts: false,
  bodyBytesMax: 1 << 20,
};

/** A server whose clock stands still. */
function stage() {
  const server = new Server(options, {
    world: {
      nowMs: () => 0,
      wallMs: () => 0,
      random: () => 0,
      persist() {},
      saveSnapshot() {},
      release() {},
      send() {},
      sendSnapshot() {},
      restore() {},
      peers: noPeers,
      values: new MemoryValues(),
    },
    log: silentLogger,
    recovered: emptyLog,
    founders: () => [{ id, name: 'm', peerUrls: ['http://m'], clientUrls: [], isLearner: false }],
    processView: noProcess,
    defragment: () => fail(),
    passwords: plainPasswords,
  });
  const put = () => {
    const txn = server.assembled.store.begin();
    txn.put(key, key, noLease);
    txn.end();
  };
  const work = () => {
    for (let slice = 0; slice < 20; slice++) server.work();
  };
  return { server, put, work };
}

test('a watcher whose stream drains after the end of a turn catches up without another event', (t) => {
  const { server, put, work } = stage();
  const call = new TypedCall(server.services.methods, Watch.method.watch, undefined);
  call.say({ requestUnion: { case: 'createRequest', value: { key } } });
  const revisions = () => call.responses.flatMap(({ events }) => events.map(({ kv }) => kv?.modRevision));
  call.writable = false;
  put();
  server.endTurn();
  work();
  deepEqual(revisions(), []);
  const woken = t.mock.fn();
  server.onWork(woken);
  call.drain();
  equal(woken.mock.callCount(), 1);
  work();
  deepEqual(revisions(), [2n]);
});

test('the end of a turn does not wake a compaction that rests', (t) => {
  const { server, put, work } = stage();
  const { compactor } = server.assembled.store;
  for (let count = 0; count < 4; count++) put();
  compactor.schedule(5);
  server.endTurn();
  work();
  ok(compactor.slices > 0 && !compactor.idle);
  const woken = t.mock.fn();
  server.onWork(woken);
  server.endTurn();
  equal(woken.mock.callCount(), 0);
});
