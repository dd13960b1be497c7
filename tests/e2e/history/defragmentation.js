/**
 * Defragments hundreds of megabytes while probes ask whether the member lives, and clients put and get. By etcd's
 * manual, its members block all of them until they are done, so that Kubernetes may restart one in the middle.
 */
import { utf8 } from '../../../dist/base/bytes.js';
import { KV, Maintenance } from '../../../dist/gen/etcdserverpb/rpc_pb.js';

const puts = 200;
const valueBytes = 1 << 20;
/** Fewer than there are puts, so that every file holds some values that are kept, and some that are not. */
const keys = 50;
const patienceMs = 300_000;

/**
 * Returns how often each kind of request was answered in the meantime. On a busy machine, a defragmentation may be over
 * before this process has asked anything. With `mustAnswer`, there is another one until each kind has been answered.
 */
export async function answeredMeanwhile({ call, port, step, mustAnswer }) {
  const value = new Uint8Array(valueBytes).fill(120);
  await step(`${puts} puts of 1 MiB`, async () => {
    for (let i = 0; i < puts; i++) await call(KV.method.put, { key: utf8(`large/${i % keys}`), value });
  });
  const { header } = await call(KV.method.range, { key: utf8('large/0'), keysOnly: true });
  await call(KV.method.compact, { revision: header.revision, physical: true });
  const get = async (path) => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`);
    const body = await response.text();
    if (response.status !== 200) throw new Error(`${path} during a defragmentation: ${body}`);
    return body;
  };
  const isUnderWay = async () => (await get('/metrics')).includes('\netcd_disk_defrag_inflight 1\n');
  const requests = {
    '/health': () => get('/health'),
    '/readyz': () => get('/readyz'),
    put: () => call(KV.method.put, { key: utf8('small'), value: utf8('value') }),
    get: () => call(KV.method.range, { key: utf8('large/1') }),
  };
  const answered = Object.fromEntries(Object.keys(requests).map((name) => [name, 0]));
  const defragment = async () => {
    let isOver = false;
    const repeat = async ([name, request]) => {
      while (!isOver) {
        const wasUnderWay = await isUnderWay();
        await request();
        if (wasUnderWay && (await isUnderWay())) answered[name]++;
      }
    };
    const repeated = Object.entries(requests).map(repeat);
    await call(Maintenance.method.defragment, {});
    isOver = true;
    await Promise.all(repeated);
  };
  const isEnough = () => !mustAnswer || Object.values(answered).every((count) => count > 0);
  const untilMs = Date.now() + patienceMs;
  do await step('a defragmentation', defragment);
  while (!isEnough() && Date.now() < untilMs);
  return answered;
}
