/**
 * `node bench/micro/peers.js`: the cost of sending an append to a peer and receiving its response, over real sockets
 * with both ends in this process. Run `npm run build` first.
 */
import { createServer } from 'node:net';
import { silentLogger } from '../../dist/base/logger.js';
import { PeerCounters } from '../../dist/base/metrics/counters.js';
import { router } from '../../dist/http/router.js';
import { Http1Server, http1Limits } from '../../dist/net/http1/server.js';
import { PeerTransport } from '../../dist/net/peers/transport.js';
import { SecureDialing } from '../../dist/net/tls/secure-dialing.js';
import { Turn } from '../../dist/net/turn.js';
import { messageType } from '../../dist/wire/raftpb/types.js';

const [left, right] = [0xa1ff00ff00ff00ffn, 0xb2ff00ff00ff00ffn];
const data = new Uint8Array(300);
const dialing = new SecureDialing({}, silentLogger);
const nextTurn = () => new Promise((resolve) => setImmediate(resolve));

async function place(id, received) {
  let transport;
  const elsewhere = router(new Map());
  const http = new Http1Server((exchange) => transport.serve(exchange) ?? elsewhere(exchange), http1Limits(1024));
  const server = createServer({ noDelay: true }, (socket) => http.connect(socket));
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  const url = `http://127.0.0.1:${server.address().port}`;
  const events = { received, unreachable() {}, removedByPeer() {}, isRemoved: () => false };
  const timeouts = { readMs: 5000, writeMs: 5000 };
  const who = { memberId: id, clusterId: 7n, peerUrls: [url], dialTimeoutMs: 1000, timeouts, dialing };
  transport = new PeerTransport({ ...who, log: silentLogger, counters: new PeerCounters(), turn: new Turn(), events });
  return { url, transport };
}

const message = (type, from, to, more) => ({
  ...{ type, to, from, term: 1, logTerm: 1, index: 0, entries: [], commit: 0, vote: 0n, snapshot: undefined },
  ...{ reject: false, rejectHint: 0, context: undefined, responses: [], ...more },
});

let answers = 0;
const leader = await place(left, () => answers++);
const follower = await place(right, ({ type, index, entries }) => {
  if (type !== messageType.app) return;
  follower.transport.send(left, message(messageType.appResp, right, left, { index: index + entries.length }));
});
leader.transport.add(right, [follower.url]);
follower.transport.add(left, [leader.url]);
await new Promise((resolve) => setTimeout(resolve, 300));

for (const perTurn of [1, 10, 100]) {
  const turns = 30_000 / Math.sqrt(perTurn);
  let index = 0;
  answers = 0;
  const before = process.cpuUsage();
  for (let sent = 0; sent < turns; sent++) {
    const entries = Array.from({ length: perTurn }, (_, i) => ({ type: 0, term: 1, index: index + 1 + i, data }));
    leader.transport.send(right, message(messageType.app, left, right, { index, entries, commit: index }));
    index += perTurn;
    // A few messages are always in flight, as in a busy cluster.
    do await nextTurn();
    while (answers < sent - 3);
  }
  while (answers < turns) await nextTurn();
  const { user, system } = process.cpuUsage(before);
  const micros = (user + system) / turns;
  console.log(
    `${perTurn} entries per turn: ${micros.toFixed(1)} us per turn, ${(micros / perTurn).toFixed(2)} us per entry`,
  );
}
process.exit(0);
