// Proves: for each call that leaves state on a member, each way in and each way of ending, what the caller was granted
// stays, and what it only waited for is cleaned up.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Lease, Watch } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { Election } from '../../../dist/gen/v3electionpb/v3election_pb.js';
import { Lock } from '../../../dist/gen/v3lockpb/v3lock_pb.js';
import { startMember } from '../../harness/member.js';
import { waitFor } from '../../harness/wait.js';
import { startProxy } from './servers.js';
import { http1Transports, transports } from './transports.js';

const deadlineMs = 8000;
const cleanupMs = 60_000;

const endings = {
  close: ({ socket }) => socket.destroy(),
  reset: ({ socket }) => socket.resetAndDestroy(),
  cancel: ({ cancel, socket }) => (cancel === undefined ? socket.end() : cancel()),
  deadline: ({ sinceMs }) => sleep(sinceMs + deadlineMs + 500 - performance.now()),
};

const keysOf = async ({ etcd, name }) => (await etcd.list({ prefix: `${name}/` })).pairs.map(({ key }) => key);

/** Each scenario calls `end` at its moment. It may return a check, which runs after all connections have ended. */
function acquiring(method, path) {
  const open = (cell) => cell.open(method, path, { name: btoa(cell.name), lease: `${cell.lease}` });
  const ownKey = ({ name, lease }) => `${name}/${lease.toString(16)}`;
  const holds = (cell) => async () => deepEqual(await keysOf(cell), [ownKey(cell)]);
  const queueUp = async (cell) => {
    await cell.etcd.put(`${cell.name}/holder`, '');
    const call = await open(cell);
    await waitFor('the key of the waiter', async () => (await keysOf(cell)).includes(ownKey(cell)), cleanupMs);
    return call;
  };
  return {
    async [`${method.name}, before the response`](cell) {
      await cell.end(await queueUp(cell));
      await waitFor('the deletion of the key', async () => !(await keysOf(cell)).includes(ownKey(cell)), cleanupMs);
      return async () => deepEqual(await keysOf(cell), [`${cell.name}/holder`]);
    },
    async [`${method.name}, after an immediate response`](cell) {
      const call = await open(cell);
      ok(await call.succeeded);
      await cell.end(call);
      return holds(cell);
    },
    async [`${method.name}, after a response that it waited for`](cell) {
      const call = await queueUp(cell);
      await cell.etcd.delete(`${cell.name}/holder`);
      ok(await call.succeeded);
      await cell.end(call);
      return holds(cell);
    },
  };
}

/** A stream must leave the key and the lease that it concerns. The test counts the member's watchers at its end. */
function streaming(method, path, bodyOf) {
  const scenario = (awaitsResponse) => async (cell) => {
    await cell.etcd.put(`${cell.name}/holder`, '', { lease: cell.lease });
    const call = await cell.open(method, path, bodyOf(cell));
    if (awaitsResponse) ok(await call.succeeded);
    await cell.end(call);
    return async () => deepEqual(await keysOf(cell), [`${cell.name}/holder`]);
  };
  return {
    [`${method.name}, before the response`]: scenario(false),
    [`${method.name}, after a response`]: scenario(true),
  };
}

const scenarios = {
  ...acquiring(Lock.method.lock, '/v3/lock/lock'),
  ...acquiring(Election.method.campaign, '/v3/election/campaign'),
  ...streaming(Election.method.observe, '/v3/election/observe', ({ name }) => ({ name: btoa(name) })),
  ...streaming(Watch.method.watch, '/v3/watch', ({ name }) => ({ create_request: { key: btoa(name) } })),
  ...streaming(Lease.method.leaseKeepAlive, '/v3/lease/keepalive', ({ lease }) => ({ ID: `${lease}` })),
  async 'LeaseGrant, after the response'(cell) {
    const lease = cell.lease + 1n;
    const call = await cell.open(Lease.method.leaseGrant, '/v3/lease/grant', { ID: `${lease}`, TTL: '3600' });
    ok(await call.succeeded);
    await cell.end(call);
    return () => cell.etcd.put(cell.name, '', { lease });
  },
};

/** Counts the watchers of clients. The gRPC proxy keeps its own for a while, in case a client returns. */
async function watchersOf(member, proxyPort) {
  const onMember = await member.metric('etcd_debugging_mvcc_watcher_total');
  if (proxyPort === undefined) return onMember;
  const page = await (await fetch(`http://127.0.0.1:${proxyPort}/proxy/metrics`)).text();
  const gauge = (name) => Number(new RegExp(`^quorate_grpc_proxy_${name} (\\d+)$`, 'm').exec(page)[1]);
  return Math.abs(onMember - gauge('upstream_watchers')) + gauge('watchers');
}

for (const [server, ways] of [
  ['member', transports],
  ['grpc-proxy', transports],
  ['gateway', transports],
  ['v2 proxy', http1Transports],
])
  test(`calls through the ${server} keep what they won, and leave nothing else`, async (t) => {
    const member = await startMember(t);
    const port = server === 'member' ? member.port : await startProxy(t, server, member);
    const etcd = member.connect();
    const sockets = [];
    const closeAll = () => {
      for (const socket of sockets) socket.destroy();
    };
    t.after(closeAll);
    const problems = [];
    const report = (name) => (error) => void problems.push(`${name}: ${error.message}`);

    async function run(name, lease, transport, ending, scenario) {
      await fetch(`${member.url}/v3/lease/grant`, { method: 'POST', body: `{"ID":${lease},"TTL":3600}` }).then((r) =>
        r.text(),
      );
      const open = async (method, path, body) => {
        const socket = connect(port, '127.0.0.1').on('error', () => {});
        sockets.push(socket);
        await once(socket, 'connect');
        const timeoutMs = ending === 'deadline' ? deadlineMs : undefined;
        return { socket, sinceMs: performance.now(), ...transport(socket, { method, path, body, timeoutMs }) };
      };
      const check = await scenario({ etcd, name: `n${lease}`, lease, open, end: endings[ending] });
      return () => check().catch(report(name));
    }

    const running = [];
    for (const [way, transport] of Object.entries(ways))
      for (const ending of Object.keys(endings)) {
        for (const [call, scenario] of Object.entries(scenarios)) {
          const name = `${call}, ${way}, ${ending}`;
          running.push(run(name, BigInt(2 * running.length + 2), transport, ending, scenario).catch(report(name)));
        }
        // Spread the load, so that no deadline passes before its call has had its turn.
        await sleep(100);
      }
    const checks = await Promise.all(running);
    const watchers = () => watchersOf(member, server === 'grpc-proxy' ? port : undefined);
    await waitFor('the end of all watchers', async () => (await watchers()) === 0, cleanupMs).catch(report('watchers'));
    closeAll();
    // Give a wrong cleanup time to act.
    await sleep(500);
    await etcd.put('barrier', '');
    for (const check of checks) await check?.();
    equal(problems.join('\n'), '');
    t.diagnostic(`${checks.length} combinations`);
  });
