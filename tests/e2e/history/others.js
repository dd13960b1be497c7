/**
 * `others.js PORT`: another client, which reads one small key over and over. On `look` it reports its longest wait
 * since the last report.
 */

import { utf8 } from '../../../dist/base/bytes.js';
import { UnaryClient } from '../../../dist/client/unary.js';
import { RangeRequestSchema } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { encoded } from '../../harness/client.js';

const pauseMs = 1;
const patienceMs = 600_000;

const client = await UnaryClient.dial(`http://127.0.0.1:${process.argv[2]}`);
const request = encoded(RangeRequestSchema, { key: utf8('other') });
let longestMs = 0;
let beganMs = 0;
process.on('message', () => {
  // A read in flight counts with the time it has waited so far.
  process.send(Math.max(longestMs, beganMs > 0 ? performance.now() - beganMs : 0));
  longestMs = 0;
});
process.on('disconnect', () => process.exit());
process.send('ready');
for (;;) {
  beganMs = performance.now();
  // The wait counts even if the server gave up on the read.
  await client.call('/etcdserverpb.KV/Range', request, patienceMs).catch(() => {});
  longestMs = Math.max(longestMs, performance.now() - beganMs);
  beganMs = 0;
  await new Promise((resolve) => setTimeout(resolve, pauseMs));
}
