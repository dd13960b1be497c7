/** Bugs to plant in the budget for bytes in transit, to prove that the check of each property can fail. */
import { concatBytes } from '../../base/bytes.js';
import { Pins } from '../../mvcc/pins.js';
import { EventSpan } from '../../mvcc/watch/event-span.js';
import { ServerCall } from '../../wire/grpc/server-call.js';
import { ServerConnection } from '../../wire/grpc/server-connection.js';
import { Account } from '../../wire/transit/budget.js';
import { type Claim, Lane } from '../../wire/transit/lane.js';
import { firstDetectingSeed } from '../faults/detection.js';
import { noTransitTotals } from './totals.js';
import { simulateTransit, type TransitPlant } from './transit-run.js';

export interface TransitMistake {
  /** The property that it breaks, as `transit-run.ts` names it. */
  readonly breaks: string;
  readonly plant: TransitPlant;
}

const { read } = EventSpan.prototype;
const { reserve, tick } = Lane.prototype;
const { flushed, accept } = ServerConnection.prototype;

export const transitMistakes: Readonly<Record<string, TransitMistake>> = {
  'events that are read again differ in one byte': {
    breaks: 'exact',
    plant: (runtime) =>
      runtime.replace(EventSpan.prototype, {
        *read() {
          const bytes = yield* read.call(this);
          return bytes?.fill(0x21, bytes.length - 1);
        },
      }),
  },
  'dropped events are never found again': {
    breaks: 'watchEnds',
    plant: (runtime) => runtime.replace(EventSpan.prototype, { *read() {} }),
  },
  'sent events keep their pin': {
    breaks: 'leak',
    plant: (runtime) => runtime.replace(EventSpan.prototype, { close() {} }),
  },
  'events from a view do not keep it open': {
    breaks: 'invariant',
    plant: (runtime) => runtime.replace(Pins.prototype, { joinView: Pins.prototype.add }),
  },
  'events that are read again keep a larger buffer than they reserved': {
    breaks: 'bound',
    plant: (runtime) =>
      runtime.replace(EventSpan.prototype, {
        *read() {
          const bytes = yield* read.call(this);
          return bytes && concatBytes([bytes, new Uint8Array(64)]);
        },
      }),
  },
  'nobody gives way': {
    breaks: 'stalled',
    plant: (runtime) => runtime.replace(Lane.prototype, { tick() {} }),
  },
  'the progress of readers goes unnoticed': {
    breaks: 'cutOff',
    plant: (runtime) =>
      runtime.replace(Lane.prototype, {
        reserve(...[client, bytes, holder]: Parameters<typeof reserve>) {
          return reserve.call(this, client, bytes, { ...holder, progress: () => holder.progress() && 1 });
        },
      }),
  },
  'pings and renewals count as progress': {
    breaks: 'stalled',
    plant: (runtime) =>
      runtime.replace(Lane.prototype, {
        reserve(...[client, bytes, holder]: Parameters<typeof reserve>) {
          const progress = () => {
            const own = holder.progress();
            return own !== undefined && client instanceof Account ? own + (client.link?.acknowledgedBytes ?? 0) : own;
          };
          return reserve.call(this, client, bytes, { ...holder, progress });
        },
      }),
  },
  'stalled holders give way although they have stepped aside': {
    breaks: 'needless',
    plant(runtime) {
      const claims = new Set<Claim>();
      runtime.replace(Lane.prototype, {
        reserve(...args: Parameters<typeof reserve>) {
          const claim = reserve.apply(this, args);
          claims.add(claim);
          return claim;
        },
        tick(elapsedMs: number) {
          tick.call(this, elapsedMs);
          for (const claim of claims) {
            if (claim.lane !== this || !claim.isGranted || !claim.isAside || claim.idleMs < 2000) continue;
            claim.release();
            claim.holder.giveWay();
          }
        },
      });
    },
  },
  'a request that has to wait is refused': {
    breaks: 'needless',
    plant: (runtime) => runtime.replace(Account.prototype, { admitsLarge: () => false }),
  },
  "a socket's buffer is not counted": {
    breaks: 'bound',
    plant: (runtime) =>
      runtime.replace(ServerConnection.prototype, {
        flushed() {
          flushed.call(this, 0);
        },
      }),
  },
  'a tight budget refuses every call': {
    breaks: 'small',
    plant: (runtime) =>
      runtime.replace(ServerConnection.prototype, {
        accept(...args: Parameters<typeof accept>) {
          return this.deps.transit.isTight ? undefined : accept.apply(this, args);
        },
      }),
  },
  'a write that was applied is refused': {
    breaks: 'refusal',
    plant: (runtime) => runtime.replace(ServerCall.prototype, { isRepeatable: true }),
  },
};

/** Resolves to the first seed that detects the planted bug as a violation of `breaks`. */
export const seedThatFinds = ({ breaks, plant }: TransitMistake, seeds: Iterable<number>) =>
  firstDetectingSeed([new RegExp(`^${breaks}:`)], seeds, (seed) => simulateTransit(seed, noTransitTotals(), plant));
