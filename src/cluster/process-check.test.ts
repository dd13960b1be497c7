// Proves: only the process at a peer's listed URL is heard, and a peer that restarts or moves is never told to stop.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../base/fixtures/seeds.js';
import { ProcessCheck } from './process-check.js';

test('a second process waits for a new dial, and stops if the first responds again', () => {
  const check = new ProcessCheck();
  equal(check.judge('clone'), 'accept');
  check.setResponder('original');
  deepEqual(
    ['clone', 'clone', 'original', undefined].map((sender) => check.judge(sender)),
    ['redial', 'wait', 'accept', 'accept'],
  );
  check.setResponder('original');
  equal(check.judge('clone'), 'stop');
});

test('whatever restarts, fails or is cloned, the process at the URL is never stopped, and no other is heard beside it', () => {
  let stopped = 0;
  forSeeds(300, (random) => {
    const check = new ProcessCheck();
    let started = 0;
    let atUrl: string | undefined;
    /** Our connection outlasts a process whose machine loses power. */
    let connectedTo: string | undefined;
    /** A dial reaches the process that is at the URL when it begins. */
    let dial: { readonly reaches: string | undefined } | undefined;
    const request = (sender: string) => {
      const verdict = check.judge(sender);
      if (verdict === 'redial') dial = { reaches: atUrl };
      if (verdict === 'stop') stopped++;
      return verdict;
    };
    const steps = [
      () => (atUrl = random.oneIn(3) ? undefined : `member ${started++}`),
      () => (dial ??= connectedTo === undefined ? { reaches: atUrl } : undefined),
      () => {
        connectedTo = dial?.reaches;
        dial = undefined;
        check.setResponder(connectedTo);
      },
      () => ok(atUrl === undefined || request(atUrl) !== 'stop'),
      () => equal(request(`clone ${random.below(30)}`) === 'accept', connectedTo === undefined),
    ];
    for (let i = 0; i < 300; i++) random.pick(steps)();
  });
  ok(stopped > 100);
});
