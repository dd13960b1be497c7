// Proves: however a history is split into responses, and wherever streams are lost, a watch gets each event once.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { type Event, EventEventType, type WatchResponse } from '../../gen/api.js';
import { Position } from './position.js';

const nothing = new Uint8Array(0);
const anyKey = { key: nothing, createRevision: 1, version: 1, value: nothing, lease: 0n };

function response(events: readonly Event[], fragment: boolean, revision: number): WatchResponse {
  const header = { clusterId: 1n, memberId: 1n, revision, raftTerm: 1 };
  const rest = { watchId: 0, created: false, canceled: false, compactRevision: 0, cancelReason: '' };
  return { header, events, fragment, ...rest };
}

test('each event arrives once, in order', () => {
  forSeeds(300, (random) => {
    const history: Event[] = [];
    let revision = 1;
    for (let i = 0; i < 40; i++) {
      if (i === 0 || random.below(3) > 0) revision += 1 + random.below(2);
      history.push({ type: EventEventType.PUT, kv: { ...anyKey, modRevision: revision } });
    }
    const revisionAt = (index: number) => history[index]?.kv?.modRevision ?? revision + 1;
    const position = new Position(1);
    const got: Event[] = [];
    while (position.next <= revision) {
      position.restart();
      let at = history.findIndex((_, index) => revisionAt(index) >= position.next);
      while (at < history.length && random.below(6) > 0) {
        const end = Math.min(history.length, at + 1 + random.below(4));
        // Only fragments end within a revision.
        const isFragment = revisionAt(end) === revisionAt(end - 1);
        got.push(...position.take(response(history.slice(at, end), isFragment, revision)));
        if (!isFragment && random.below(4) === 0) position.take(response([], false, revisionAt(end) - 1));
        at = end;
      }
    }
    deepEqual(got, history);
  });
});
