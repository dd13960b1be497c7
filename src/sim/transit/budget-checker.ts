/** Checks a member's budget for bytes in transit against the bytes that it really holds. */
import type { Bytes } from '../../base/bytes.js';
import type { TransitBudget, TransitDecisions } from '../../wire/transit/budget.js';
import { assert } from '../checkers/checker.js';
import type { SimConnection } from './connection.js';
import { LaneChecker, type LaneKind } from './lane-checker.js';
import type { Scene } from './scene.js';

/** What a connection may hold in a full pool: its allowance for streams, its output, and a frame in each direction. */
const overdraftBytes = 80 << 10;

export class BudgetChecker {
  readonly #lanes: LaneChecker[];
  readonly #events: LaneChecker[];
  #wasNarrow = false;
  /** Found inside the member, whose error boundary would catch an exception. */
  #violation: string | undefined;
  /** A lower limit takes back nothing that has been granted, so the bound follows the highest limit so far. */
  #poolBytesMax = 0;

  constructor(
    readonly budget: TransitBudget,
    readonly connections: ReadonlySet<SimConnection>,
    readonly scene: Scene,
  ) {
    const connectionOf = (client: object) => [...connections].find(({ server }) => server.account === client);
    const observe = (kind: LaneKind, lane: TransitBudget['events']) => new LaneChecker(lane, kind, scene, connectionOf);
    const sizes = [1, Number.POSITIVE_INFINITY];
    this.#events = [observe('event', budget.events), observe('event', budget.slowEvents)];
    this.#lanes = [
      ...sizes.map((bytes) => observe('request', budget.requests(bytes))),
      ...sizes.map((bytes) => observe('response', budget.responses(bytes))),
      ...this.#events,
    ];
    const { decisions } = budget;
    const record: TransitDecisions['record'] = (reason) => {
      if (reason === 'transitFull') this.#checkRefusal();
      decisions?.record(reason);
    };
    Object.assign(budget, { decisions: { record } });
  }

  /** A lane's checker judges what that lane refuses. Any other refusal is for the pool. */
  #checkRefusal(): void {
    const { poolBytes, poolBytesMax } = this.budget;
    const lane = this.#lanes.find(({ kind, hasRefused }) => hasRefused && kind !== 'event');
    if (lane !== undefined) lane.hasRefused = false;
    else if (2 * poolBytes < poolBytesMax)
      this.#violation ??= `needless: a call was refused with ${poolBytes} bytes in a pool of ${poolBytesMax}`;
  }

  /** Must be called several times a second, when every connection has been flushed. */
  check(): void {
    const { budget } = this;
    const { totals } = this.scene;
    assert(this.#violation === undefined, () => `${this.#violation}`);
    for (const lane of this.#lanes) lane.check();
    if (budget.isTight) totals.tightPolls++;
    if (budget.isNarrow && !this.#wasNarrow) totals.narrowings++;
    this.#wasNarrow = budget.isNarrow;

    const [keptBytes, reservedBytes] = [this.#keptEventBytes(), budget.events.usedBytes + budget.slowEvents.usedBytes];
    assert(keptBytes <= reservedBytes, () => `bound: ${keptBytes} bytes of events are kept, ${reservedBytes} reserved`);
    let bufferedBytes = 0;
    for (const connection of this.connections) bufferedBytes += connection.bufferedBytes;
    const countedBytes = budget.usedBytes - reservedBytes;
    assert(bufferedBytes <= countedBytes, () => `bound: ${bufferedBytes} bytes are buffered, ${countedBytes} counted`);
    this.#poolBytesMax = Math.max(this.#poolBytesMax, budget.poolBytesMax);
    assert(
      budget.poolBytes <= this.#poolBytesMax + this.connections.size * overdraftBytes,
      () =>
        `bound: ${this.connections.size} connections hold ${budget.poolBytes} bytes in a pool of ${this.#poolBytesMax}`,
    );
  }

  #keptEventBytes(): number {
    let keptBytes = 0;
    for (const holder of new Set(this.#events.flatMap(({ holders }) => [...holders]))) {
      const { bytes } = holder as { readonly bytes?: Bytes };
      // A holder without bytes asks the lane again before it gets any.
      if (bytes === undefined) for (const { holders } of this.#events) holders.delete(holder);
      else keptBytes += bytes.length;
    }
    return keptBytes;
  }
}
