/**
 * Tests the checker. It must accept an honest history, and name the error in each of several copies with one lie.
 *
 *     revision   2   3             4         5                  6                  7
 *     change     a   b, lease 7    a and c   a, response lost   c deleted, lost    lease 7 expires
 */
import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import { Checker, mergeEvents } from './checker.js';
import { History } from './history.js';

const kv = (key, value, createRevision, modRevision, version) => ({ key, value, createRevision, modRevision, version });
const [a2, a4, a5, c4] = [kv('a', '1', 2, 2, 1), kv('a', '3', 2, 4, 2), kv('a', '5', 2, 5, 3), kv('c', '4', 4, 4, 1)];
const b3 = { ...kv('b', '2', 3, 3, 1), lease: '7' };
const put = (key, value, more) => ({ requestPut: { key, value, ...more } });
const at = (revision, more) => ({ header: { revision }, ...more });
const deletion = (key, modRevision) => ({ type: 1, kv: { key, modRevision } });

function honest() {
  const history = new History();
  let ms = 0;
  const call = (request, response) => {
    ms += 10;
    const begun = history.begin(request, 'm1', ms);
    if (response !== undefined) history.answered(begun, response, ms + 1);
    return begun;
  };
  const responses = [{ responsePut: at(4) }, { responsePut: at(4) }];
  const calls = {
    first: call(put('a', '1'), at(2)),
    leased: call(put('b', '2', { lease: '7' }), at(3)),
    txn: call({ requestTxn: { success: [put('a', '3'), put('c', '4')] } }, at(4, { succeeded: true, responses })),
    read: call({ requestRange: { key: 'a' } }, at(4, { count: 1, kvs: [a4] })),
    past: call({ requestRange: { key: 'a', revision: 3 } }, at(4, { count: 1, kvs: [a2] })),
    stale: call({ requestRange: { key: 'c', serializable: true } }, at(3)),
    idle: call({ requestDeleteRange: { key: 'd' } }, at(4)),
    lost: call(put('a', '5')),
    lostDeletion: call({ requestDeleteRange: { key: 'c' } }),
    refused: call(put('d', '6')),
  };
  history.failed(calls.refused, 'no leader', { isRefused: true });
  history.leases.set('7', { aliveUntilMs: 500 });
  history.saw(7, 600);
  const events = [...[a2, b3, a4, c4, a5].map((kv) => ({ kv })), deletion('c', 6), deletion('b', 7)];
  const all = { name: 'all', events: [...events] };
  const narrow = {
    name: 'narrow',
    range: { key: 'a' },
    from: 4,
    till: 4,
    prevKv: true,
    events: [{ kv: a4, prevKv: a2 }],
  };
  const deletions = { name: 'deletions', noPut: true, gaps: [{ from: 1, to: 7 }], events: [deletion('b', 7)] };
  return { history, call, ...calls, events, all, narrow, deletions, state: [a5], compacted: 0, options: {} };
}

function check(change) {
  const story = honest();
  change(story);
  const checker = new Checker(story.history, story.events, story.options);
  for (const watch of [story.all, story.narrow, story.deletions]) checker.watch(watch, story.compacted);
  checker.state('m1', story.state);
  return checker;
}

const truths = {
  'an honest history': () => {},
  'a revoked lease': ({ history }) => history.leases.set('7', { aliveUntilMs: 900, revokedFromMs: 550 }),
  'a previous value that is compacted': (story) => {
    story.narrow.events = [{ kv: a4 }];
    story.compacted = 4;
  },
  'a lost put that keeps the value': (story) => {
    story.lost.request = { requestPut: { key: 'a', ignoreValue: true } };
    story.state = [{ ...a5, value: '3' }];
    story.events[4] = story.all.events[4] = { kv: story.state[0] };
  },
  'a lost transaction': ({ lostDeletion }) => {
    lostDeletion.request = { requestTxn: { success: [lostDeletion.request], failure: [put('e', '7')] } };
  },
  'revisions of other clients, if the cluster is shared': (story) => {
    story.call({ requestRange: { key: 'b' } }, at(9));
    story.options = { isShared: true, final: 9 };
  },
  'the events of watchers that each missed some': (story) => {
    story.events = mergeEvents([{ events: story.events.slice(2) }, { events: story.events.slice(0, 4) }]);
  },
};
for (const [truth, tell] of Object.entries(truths))
  test(`accepts: ${truth}`, () => deepEqual(check(tell).problems, []));

test('counts the causes of revisions that no response mentions', () => {
  deepEqual(check(() => {}).counts, { unanswered: 2, expired: 1, revoked: 0 });
});

const lies = [
  ['an acknowledged write is lost', /at 8, but is lost/, ({ call }) => call(put('e', '7'), at(8))],
  ['a write is lost long after the end', /revision 20, which is lost/, ({ call }) => call(put('e', '7'), at(20))],
  ['a read of a lost revision', /revision 8, which is lost/, ({ call }) => call({ requestRange: { key: 'e' } }, at(8))],
  ['a revision is missing', /no watcher has seen revision 5/, ({ events }) => events.splice(4, 1)],
  ['revisions are out of order', /revision 2 comes after 3/, ({ events }) => events.unshift(...events.splice(1, 1))],
  ['two writes share a revision', /same revision 2/, ({ leased }) => (leased.response = at(2))],
  ['half a transaction', /at 4, but is lost/, ({ events }) => events.splice(3, 1)],
  ['a version is wrong', /at 4, but is lost/, ({ events }) => (events[2] = { kv: { ...a4, version: 3 } })],
  ['a write is applied twice', /applied again/, ({ events }) => events.push({ kv: kv('a', '1', 2, 8, 4) })],
  ['a lost write is applied twice', /applied again/, ({ events }) => events.push({ kv: kv('a', '5', 2, 8, 4) })],
  ['a refused write is applied', /is refused/, ({ events }) => events.push({ kv: kv('d', '6', 8, 8, 1) })],
  ['a write that was never requested', /nobody asked/, ({ events }) => events.push({ kv: kv('d', '9', 8, 8, 1) })],
  [
    'a deletion of another key',
    /nobody asked/,
    ({ lostDeletion }) => (lostDeletion.request.requestDeleteRange.key = 'e'),
  ],
  ['a deletion that was requested later', /nobody asked/, ({ lostDeletion }) => (lostDeletion.beganMs = 700)],
  ['a deletion of a key that is not there', /nobody asked/, ({ events }) => events.push(deletion('e', 8))],
  ['a stale read', /saw revision 3, though 4/, ({ read }) => (read.response = at(3, { count: 1, kvs: [a2] }))],
  ['a read behind a watcher', /saw revision 4, though 5/, ({ history }) => history.saw(5, 35)],
  ['a read of the wrong value', /at revision 4, not/, ({ read }) => (read.response.kvs = [a2])],
  ['a wrong read of the past', /at revision 3, not/, ({ past }) => (past.response.kvs = [a4])],
  ['a read of the future', /earlier revision 4/, ({ past }) => (past.request.requestRange.revision = 5)],
  [
    'a read that foresees a write',
    /saw revision 4, though 5/,
    ({ stale }) => (stale.response = at(5, { count: 1, kvs: [c4] })),
  ],
  ['a write placed before an earlier one', /saw revision 1, though 3/, ({ first }) => (first.beganMs = 25)],
  ['a wrong response to a write', /at revision 3, not/, ({ txn }) => delete txn.response.succeeded],
  [
    'a deletion that claims to change nothing',
    /at revision 4, not/,
    ({ idle }) => (idle.request.requestDeleteRange.key = 'a'),
  ],
  [
    'a lease ends early',
    /100 ms early/,
    ({ history }) => history.leases.set('7', { aliveUntilMs: 700, revokedFromMs: 650 }),
  ],
  ['a lease that was not granted', /nobody was granted/, ({ history }) => history.leases.clear()],
  ['a lease takes another key along', /nobody asked/, ({ events }) => events.push(deletion('a', 7))],
  ['an error that a client reported', /^strange$/, ({ history }) => history.problems.add('strange')],
  ['a watcher misses an event', /^all got/, ({ all }) => all.events.splice(2, 1)],
  ['a watcher misses the last event', /^all got nothing/, ({ all }) => all.events.pop()],
  ['a watcher gets an event twice', /^all got/, ({ all }) => all.events.push(all.events.at(-1))],
  ['a watcher gets events in another order', /^all got/, ({ all }) => all.events.reverse()],
  ['a watcher gets another key', /^narrow got/, ({ narrow }) => narrow.events.push({ kv: c4 })],
  ['a watcher gets what it filters out', /^deletions got/, ({ deletions }) => (deletions.noDelete = true)],
  ['a watcher skips what was not compacted', /^deletions got/, ({ deletions }) => (deletions.gaps[0].to = 6)],
  ['a previous value is missing', /previous value must be \{/, ({ narrow }) => (narrow.events = [{ kv: a4 }])],
  ['a previous value was not asked for', /previous value must be nothing/, ({ narrow }) => (narrow.prevKv = false)],
  ['a member holds an old value', /m1 holds a/, (story) => (story.state = [a4])],
  ['a member holds a deleted key', /m1 holds c/, ({ state }) => state.push(c4)],
];
for (const [lie, expected, tell] of lies) test(`finds: ${lie}`, () => match(check(tell).problems.join('\n'), expected));
