/** Compares the keys of a backup with those of a running cluster, and writes or previews the difference. */

import type { StoredPair } from '../../../backup/restore/restored-state.js';
import { type Bytes, equalBytes, noBytes } from '../../../base/bytes.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { type KeyValue, leaseService } from '../../../gen/api.js';
import { joinByKey } from '../../join-by-key.js';
import { BatchWriter, type Write } from '../batch-writer.js';
import { lazyIndexKeys, protectionOf } from '../bulk/protection.js';
import { previewText } from '../data/plain-text.js';
import { checkIndexes, invalidatingIndexes } from '../index-check.js';
import { pairsUnder, warnOfQuotas } from '../quota-forecast.js';
import type { Session } from '../session.js';

/** The possible outcomes for a key, each with its dry-run label and its singular and plural summary lines. */
const actions = {
  create: ['create', 'missing key is created', 'missing keys are created'],
  overwrite: ['overwrite', 'changed key is reverted', 'changed keys are reverted'],
  delete: ['delete', 'newer key is deleted', 'newer keys are deleted'],
  keepChanged: [
    'keep',
    'key has changed and is kept: --overwrite restores it',
    'keys have changed and are kept: --overwrite restores them',
  ],
  keepNewer: [
    'keep',
    'key is not in the backup, and is kept: --delete removes it',
    'keys are not in the backup, and are kept: --delete removes them',
  ],
  leaseEnded: [
    'skip',
    'key is skipped because its lease has expired: --with-leased restores it without one',
    'keys are skipped because their lease has expired: --with-leased restores them without one',
  ],
  leased: [
    'skip',
    'key has a lease now, and is left to its owner',
    'keys have a lease now, and are left to their owners',
  ],
  lock: ['skip', 'key belongs to a lock, and is left alone', 'keys belong to locks, and are left alone'],
  index: [
    'skip',
    'key belongs to an index, and is left to its clients',
    'keys belong to indexes, and are left to their clients',
  ],
  conflict: [
    'skip',
    'key was written during the restore, and is left alone',
    'keys were written during the restore, and are left alone',
  ],
  same: ['', 'key is the same', 'keys are the same'],
} as const;
type Action = keyof typeof actions;

export class PrefixRestore {
  readonly #session: Session;
  readonly #writer: BatchWriter;
  readonly #counts = new Map<Action, number>();
  readonly #isAliveByLease = new Map<bigint, boolean>();
  #indexKeysFor = lazyIndexKeys(() => []);

  constructor(session: Session) {
    this.#session = session;
    this.#writer = new BatchWriter(invalidatingIndexes(session, session.bulkCaller()), (write, outcome) =>
      this.#count(outcome === 'written' ? actionOf(write) : outcome === 'leaseEnded' ? outcome : 'conflict'),
    );
  }

  async run(prefix: Bytes, backupPairs: () => IterableIterator<StoredPair>): Promise<void> {
    this.#indexKeysFor = lazyIndexKeys(() => [backupPairs(), pairsUnder(this.#session.bulkCaller(), prefix)]);
    await warnOfQuotas(this.#session, { under: prefix, writes: () => this.#plannedWrites(prefix, backupPairs) });
    await checkIndexes(this.#session, this.#plannedWrites(prefix, backupPairs));
    // A lease may have expired during the checks.
    this.#isAliveByLease.clear();
    const isPreview = this.#session.isOn('dry-run');
    for await (const [old, live] of this.#pairs(prefix, backupPairs, isPreview)) {
      const decision = await this.#decide(old, live);
      const action = typeof decision === 'string' ? decision : actionOf(decision);
      if (isPreview && action !== 'same') this.#session.print(previewLine(action, old, live));
      if (isPreview || typeof decision === 'string') this.#count(action);
      else await this.#writer.add(decision);
    }
    await this.#writer.flush();
  }

  /** The number of keys with each outcome so far, one per line. */
  get summary(): string {
    const lines = Object.entries(actions).flatMap(([action, [, one, many]]) => {
      const count = this.#counts.get(action as Action);
      return count === undefined ? [] : [`${String(count).padStart(7)} ${count === 1 ? one : many}\n`];
    });
    return lines.join('');
  }

  /** Whether any key in the backup is missing or different in the cluster. */
  get hasDifferences(): boolean {
    return [...this.#counts.keys()].some(
      (action) => !['same', 'keepNewer', 'delete', 'leased', 'lock', 'index'].includes(action),
    );
  }

  /** Whether concurrent writes kept keys from being restored. */
  get hasConflicts(): boolean {
    return this.#counts.has('conflict');
  }

  async #decide(old: StoredPair | undefined, live: KeyValue | undefined): Promise<Action | Write> {
    const session = this.#session;
    const modRevision = live?.modRevision ?? 0;
    if (old && live && equalBytes(old.value, live.value)) return 'same';
    const indexKeys = await this.#indexKeysFor(old, live);
    const [was, is] = [protectionOf(old, indexKeys), protectionOf(live, indexKeys)];
    if (is !== undefined) return is;
    if (was === 'lock' || was === 'index') return was;
    if (old === undefined)
      return live && session.isOn('delete') ? { key: live.key, modRevision, put: undefined } : 'keepNewer';
    if (live !== undefined && !session.isOn('overwrite')) return 'keepChanged';
    const isExpired = old.lease !== 0n && !(await this.#isAlive(old.lease));
    if (isExpired && !session.isOn('with-leased')) return 'leaseEnded';
    return { key: old.key, modRevision, put: { value: old.value, lease: isExpired ? 0n : old.lease } };
  }

  async #isAlive(id: bigint): Promise<boolean> {
    const isAlive =
      this.#isAliveByLease.get(id) ??
      (await this.#session.bulkCaller().call(leaseService.leaseTimeToLive, { ID: id })).TTL >= 0;
    this.#isAliveByLease.set(id, isAlive);
    return isAlive;
  }

  /** Keys to delete come first, so that they free their share of a quota. */
  async *#pairs(prefix: Bytes, backupPairs: () => Iterator<StoredPair>, isInKeyOrder = false) {
    const joined = () => joinByKey(backupPairs(), pairsUnder(this.#session.bulkCaller(), prefix));
    if (isInKeyOrder || !this.#session.isOn('delete')) return yield* joined();
    for (const isNewer of [true, false])
      for await (const pairs of joined()) if ((pairs[0] === undefined) === isNewer) yield pairs;
  }

  async *#plannedWrites(prefix: Bytes, backupPairs: () => Iterator<StoredPair>): AsyncGenerator<Write> {
    for await (const [old, live] of this.#pairs(prefix, backupPairs)) {
      const decision = await this.#decide(old, live);
      if (typeof decision !== 'string') yield decision;
    }
  }

  #count(action: Action): void {
    this.#counts.set(action, (this.#counts.get(action) ?? 0) + 1);
  }
}

const actionOf = ({ put, modRevision }: Write): Action =>
  put === undefined ? 'delete' : modRevision === 0 ? 'create' : 'overwrite';

function previewLine(action: Action, old: StoredPair | undefined, live: KeyValue | undefined): string {
  const values = [live && `now ${previewText(live.value)}`, old && `was ${previewText(old.value)}`].filter(Boolean);
  return `${actions[action][0].padEnd(9)} ${visibleText((old ?? live)?.key ?? noBytes)}  ${values.join(', ')}\n`;
}
