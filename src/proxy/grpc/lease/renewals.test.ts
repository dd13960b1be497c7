// Proves: whatever clients ask while the cluster cannot be reached, each of their leases is renewed once when it can, and a
// member that hangs delays no renewal for long.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { Caller, Stream, StreamEvents } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import type { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../../gen/api.js';
import { Renewals, type Renewer } from './renewals.js';

/** What the cluster sees of a stream. */
interface SeenStream {
  readonly events: StreamEvents<LeaseKeepAliveResponse>;
  readonly asked: (bigint | undefined)[];
  end: string;
}

function cluster() {
  const streams: SeenStream[] = [];
  const caller: Caller = {
    call: () => Promise.reject(new Error('not used')),
    open<Request, Response>(_method: unknown, events: StreamEvents<Response>): Stream<Request> {
      const seen: SeenStream = {
        events: events as unknown as StreamEvents<LeaseKeepAliveResponse>,
        asked: [],
        end: '',
      };
      streams.push(seen);
      const nothing = () => {};
      const send = (request: unknown) => void seen.asked.push((request as LeaseKeepAliveRequest).ID);
      const cancel = (why = 'closed') => {
        seen.end = why;
      };
      return { send, halfClose: nothing, cancel, pause: nothing, resume: nothing };
    },
  };
  return { streams, renewals: new Renewals(caller) };
}

const endOfTurn = () => new Promise(setImmediate);

test('requests for the same lease are joined while there is no answer', async () => {
  const { streams, renewals } = cluster();
  const told: string[] = [];
  const left = new Set<string>();
  const renewer = (name: string): Renewer => ({
    get hasLeft() {
      return left.has(name);
    },
    renewed: ({ ID }) => void told.push(`${name} ${ID}`),
    failed: ({ text }) => void told.push(`${name} ${text}`),
  });
  for (const name of ['a', 'b', 'c']) {
    renewals.renew(1n, renewer(name));
    renewals.renew(2n, renewer('e'));
    await endOfTurn();
  }
  renewals.renew(3n, renewer('d'));
  await endOfTurn();
  deepEqual(streams[0]?.asked, [1n, 2n, 1n, 2n, 1n, 2n, 3n]);

  left.add('e');
  streams[0]?.events.ended(EtcdError.of('noLeader'));
  while (streams.length === 1) await endOfTurn();
  deepEqual(streams[1]?.asked, [1n, 3n]);
  for (const ID of [1n, 3n]) streams[1]?.events.message({ ID, TTL: 5 });
  deepEqual(told, ['a 1', 'b 1', 'c 1', 'd 3']);
  renewals.close();
});

test('what a member does not answer is asked of the next one, with a growing timeout', async () => {
  const { streams, renewals } = cluster();
  const renewer: Renewer = { hasLeft: false, renewed() {}, failed() {} };
  const ask = async (...ids: readonly bigint[]) => {
    for (const id of ids) renewals.renew(id, renewer);
    await endOfTurn();
  };
  /** Returns the times at which streams time out during the next ten seconds. */
  const givenUp = (fromMs: number) => {
    const times: number[] = [];
    for (let ms = 0; ms <= 10_000; ms += 100) {
      const { length } = streams;
      renewals.tick(fromMs + ms);
      if (streams.length > length) times.push(ms);
    }
    return times;
  };
  await ask(1n, 2n);
  deepEqual(givenUp(0), [500, 1_600, 3_700, 7_800]);
  deepEqual(
    streams.map(({ asked, end }) => [asked, end]),
    [...Array(4).fill([[1n, 2n], 'unanswered']), [[1n, 2n], '']],
  );
  // One answer shows that the member works.
  streams.at(-1)?.events.message({ ID: 1n, TTL: 5 });
  deepEqual(givenUp(20_000).slice(0, 1), [500]);
  deepEqual(streams[5]?.asked, [2n]);
  streams.at(-1)?.events.message({ ID: 2n, TTL: 5 });
  deepEqual(givenUp(40_000), []);
  renewals.close();
});

test('a refused token fails all requests at once, and another refusal only the oldest', async () => {
  for (const [error, expected] of [
    ['invalidAuthToken', [1n, 2n, 3n]],
    ['permissionDenied', [1n]],
  ] as const) {
    const { streams, renewals } = cluster();
    const failed: bigint[] = [];
    for (const id of [1n, 2n, 3n]) renewals.renew(id, { hasLeft: false, renewed() {}, failed: () => failed.push(id) });
    await endOfTurn();
    streams[0]?.events.ended(EtcdError.of(error));
    deepEqual(failed, expected);
    renewals.close();
  }
});
