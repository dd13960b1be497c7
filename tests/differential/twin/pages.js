/** Several lists go through their pages at once, each at its own revision, on a member of etcd and one of Quorate. */
import { deepEqual, ok } from 'node:assert/strict';
import { Random } from '../../../dist/base/random.js';
import { startTwin } from './members.js';

const encoded = (text) => Buffer.from(text, 'latin1').toString('base64');
const decoded = (text) => Buffer.from(text, 'base64').toString('latin1');

export async function comparePages(t, { seed = 1, actions = 3000 }) {
  const random = new Random(seed);
  const members = await Promise.all(['etcd', 'quorate'].map((program) => startTwin(t, program)));
  const someKey = () => `${random.pick(['a', 'b'])}/${random.below(150)}`;
  const seen = { laterPages: 0, compacted: 0, finished: 0 };
  let revision = 1;

  async function call(method, request) {
    const init = { method: 'POST', body: JSON.stringify(request), headers: { connection: 'close' } };
    const responses = members.map(async ({ url }) => (await fetch(`${url}/v3/kv/${method}`, init)).json());
    const [expected, actual] = await Promise.all(responses);
    for (const { header } of [expected, actual]) delete header?.raft_term;
    deepEqual(actual, expected, `seed ${seed}: ${method} ${init.body}`);
    revision = Number(expected.header?.revision ?? revision);
    return expected;
  }

  /** A client continues after the last key in one of several ways, or with that key itself. */
  const newList = () => ({
    key: random.pick(['a/', 'a/5', 'b/']),
    suffix: random.pick(['\0', '\0', '\x01', '']),
    request: { range_end: encoded(random.pick(['a0', 'b0', '\0'])), revision: revision - random.below(2) },
    limit: random.pick([2, 10, 10, 30]),
  });

  /** Returns undefined at the end of the list. */
  async function nextPage(list) {
    const range = { ...list.request, key: encoded(list.key), limit: list.limit, keys_only: random.oneIn(4) };
    const inTxn = async () => {
      const success = [{ request_put: { key: encoded(someKey()) } }, { request_range: range }];
      return (await call('txn', { success })).responses?.[1].response_range ?? {};
    };
    const { kvs, more, message } = await (random.oneIn(5) ? inTxn() : call('range', range));
    if (message?.includes('compacted')) seen.compacted++;
    else if (list.hasBegun) seen[more ? 'laterPages' : 'finished']++;
    if (!more) return undefined;
    return random.oneIn(10) ? list : { ...list, hasBegun: true, key: decoded(kvs.at(-1).key) + list.suffix };
  }

  for (let i = 0; i < 200; i++) await call('put', { key: encoded(someKey()) });
  const lists = [];
  for (let action = 1; action <= actions; action++) {
    const at = random.below(6);
    if (action % 700 === 0) await Promise.all(members.map((member) => member.restart()));
    else if (action % 150 === 0) await call('compaction', { revision: revision - random.below(30) });
    else if (random.oneIn(3)) await call(random.pick(['put', 'put', 'deleterange']), { key: encoded(someKey()) });
    else lists[at] = await nextPage(lists[at] ?? newList());
  }
  t.diagnostic(JSON.stringify(seen));
  for (const [what, count] of Object.entries(seen)) ok(count > 0, what);
}
