// Proves: a leader says that it has a damaged member's history only on evidence, because the member's files may then be
// deleted. It reports a conflict only once it has applied its own log.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { noMember } from '../../base/ids.js';
import { markOfFiles } from '../rebuild/examination.js';
import { compareHistory, historyMarkOf, valueSumOf } from './history.js';

/** Each letter is an entry that has made a revision. */
const entriesOf = (history: string) =>
  [...history].map((letter, at) => ({ type: 0 as const, term: 2, index: at + 1, data: utf8(letter) }));
const newestOf = (history: string) => ({
  ...{ main: history.length, sub: 0, isTombstone: false, isDropped: false },
  value: utf8(history.slice(-1)),
});

function matchOf(mark: ReturnType<typeof markOfFiles>, history: string, { first = 1, applied = history.length } = {}) {
  const entries = entriesOf(history);
  const log = {
    committed: history.length,
    firstIndex: () => first,
    lastIndex: () => history.length,
    termOrZero: (index: number) => (index >= first && index <= history.length ? 2 : 0),
    slice: (low: number, high: number) => entries.slice(low - 1, high - 1),
  };
  const store = {
    applied,
    revision: applied,
    valueAt: (at: number) => (at > applied ? undefined : entries[at - 1]?.data),
  };
  return compareHistory({ ...mark, currentTerm: 2 }, { log, term: 2, isLeader: true, store });
}

test('without a catalog, an entry that was applied after the recorded commit index counts', () => {
  const snapshot = { index: 0, term: 0, confState: undefined };
  const wal = { snapshot, entries: entriesOf('abc'), hardState: { term: 2, vote: noMember, commit: 2 } };
  const mark = markOfFiles(wal, { applied: 0, newest: newestOf('abc') });
  equal(matchOf(mark, 'abcd'), 'same');
  equal(matchOf(mark, 'abxy'), 'conflict');
});

test('an index alone proves nothing', () => {
  equal(matchOf(markOfFiles(undefined, { applied: 2, newest: undefined }), 'abcd', { first: 4 }), 'unknown');
});

test('a leader that is still applying lacks nothing', () => {
  const mark = markOfFiles(undefined, { applied: 0, newest: newestOf('abc') });
  equal(matchOf(mark, 'abc', { applied: 2 }), 'behind');
  equal(matchOf(mark, 'ab'), 'conflict');
});

test('a member whose log begins after its last request is still compared by that request', () => {
  const log = { committed: 3, firstIndex: () => 4, lastIndex: () => 3, termOrZero: () => 2, slice: () => [] };
  const markWith = (snapshotIndex: number) => {
    const dropped = { snapshotIndex, entryIndex: snapshotIndex, entrySum: valueSumOf(utf8('c')) };
    return historyMarkOf({ log, term: 2, isLeader: false, store: undefined }, dropped);
  };
  equal(matchOf(markWith(3), 'abcd'), 'same');
  equal(matchOf(markWith(3), 'abxy'), 'conflict');
  equal(markWith(2).entryIndex, 0, 'a later snapshot may hold later requests');
});
