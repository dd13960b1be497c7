/**
 * Proposes automatic compactions. The periodic mode samples the revision over time, and compacts to a sample that is as
 * old as the retention period. The samples are saved, or a member that always restarts sooner would never compact.
 *
 * The samples are stored in a member-local record, and committed together with their revisions. Snapshots and backups
 * omit such records, so a restored cluster starts afresh. Whatever is lost in a crash only delays a compaction.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import { requestField } from '../../apply/request-field.js';
import { uint64Of } from '../../base/bytes.js';
import type { Logger } from '../../base/logger.js';
import { CompactionRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import {
  type AutoCompaction,
  type AutoCompactor,
  createAutoCompactor,
  PeriodicCompactor,
  type Sample,
} from '../../mvcc/auto-compaction.js';
import { buckets, compactionSamplesKey } from '../../mvcc/buckets.js';
import type { Store } from '../../mvcc/store.js';
import { proposeInternal } from '../ports/internal-requests.js';
import type { MemberApi } from '../ports/member-api.js';
import type { StateCommitter } from './state-committer.js';

const saveEveryMsMax = 60_000;
const savedSamplesMax = 256;
const sampleBytes = 16;

export interface AutoCompactionDeps {
  readonly member: Pick<MemberApi, 'propose'> & { readonly isLeader: boolean };
  readonly store: Pick<Store, 'values' | 'revision' | 'compactedRevision'>;
  readonly committer: Pick<StateCommitter, 'recordChanged'>;
  readonly log: Logger;
}

/** The retention may change while the member runs. */
type RetentionSource = { readonly autoCompaction: AutoCompaction | undefined };

export class AutoCompactionTask {
  readonly #settings: RetentionSource;
  /** The retention that `#compactor` follows. */
  #retention: AutoCompaction | undefined;
  readonly #deps: AutoCompactionDeps;
  #compactor: AutoCompactor | undefined;
  #saveAtMs = 0;

  constructor(settings: RetentionSource, deps: AutoCompactionDeps) {
    this.#settings = settings;
    this.#deps = deps;
  }

  /** Must not be called while the store is being replaced. */
  tick(nowMs: number): void {
    const { store, member } = this.#deps;
    if (this.#retention !== this.#settings.autoCompaction) this.#followRetention(nowMs);
    const compactor = this.#compactor;
    if (compactor === undefined) return;
    const revision = compactor.tick(nowMs, store.revision, member.isLeader);
    if (revision !== undefined) this.#compact(compactor, revision);
    if (!(compactor instanceof PeriodicCompactor) || nowMs < this.#saveAtMs) return;
    this.#saveAtMs = nowMs + Math.min(compactor.sampleIntervalMs, saveEveryMsMax);
    this.#save(this.#compactable(compactor.samplesAt(nowMs)));
  }

  /** Samples hold under any retention, so the next compactor inherits them. Saved ones only understate their age. */
  #followRetention(nowMs: number): void {
    const previous = this.#compactor;
    const samples = previous instanceof PeriodicCompactor ? previous.samplesAt(nowMs) : this.#load();
    this.#retention = this.#settings.autoCompaction;
    this.#compactor = createAutoCompactor(this.#retention, this.#compactable(samples));
  }

  /** The oldest sample of each revision that can still be compacted to. */
  #compactable(samples: readonly Sample[]): Sample[] {
    const { store } = this.#deps;
    const compacted = Math.max(store.compactedRevision, 1);
    const isInStore = (revision: number) => compacted < revision && revision <= store.revision;
    return samples.filter(({ revision }, i) => isInStore(revision) && revision !== samples[i - 1]?.revision);
  }

  #load(): Sample[] {
    const record = this.#deps.store.values.getRecord(buckets.local, compactionSamplesKey);
    if (record === undefined) return [];
    const numberAt = (at: number) => uint64Of(record.subarray(at, at + 8));
    return Array.from({ length: Math.floor(record.length / sampleBytes) }, (_, i) => ({
      ageMs: numberAt(i * sampleBytes),
      revision: numberAt(i * sampleBytes + 8),
    }));
  }

  /** Persists the samples. An idle, fully compacted member has none, and so writes nothing. */
  #save(samples: readonly Sample[]): void {
    if (samples.length === 0) return;
    const { store, committer } = this.#deps;
    const kept = downsample(samples);
    const record = new Uint8Array(kept.length * sampleBytes);
    const view = new DataView(record.buffer);
    kept.forEach(({ ageMs, revision }, i) => {
      view.setBigUint64(i * sampleBytes, BigInt(Math.floor(ageMs)));
      view.setBigUint64(i * sampleBytes + 8, BigInt(revision));
    });
    store.values.setRecord(buckets.local, compactionSamplesKey, record);
    committer.recordChanged();
  }

  #compact(compactor: AutoCompactor, revision: number): void {
    const { log, member } = this.#deps;
    const what = `auto ${this.#retention?.mode} compaction`;
    log.info(`starting ${what}`, { revision });
    const request = create(CompactionRequestSchema, { revision: BigInt(revision) });
    proposeInternal(member, requestField.compaction, toBinary(CompactionRequestSchema, request), (error) => {
      // `compacted` means that another compaction was faster, and the history is already gone.
      const done = error === undefined || error === 'compacted';
      compactor.reportResult(done);
      if (done) log.info(`completed ${what}`, { revision });
      else log.warn(`failed ${what}`, { revision, error });
    });
  }
}

/**
 * Keeps samples that are a minimum age apart, so that the record stays small. Keeping every nth sample instead would
 * thin the old ones further after each restart.
 */
function downsample(samples: readonly Sample[]): Sample[] {
  const distanceMs = (samples[0]?.ageMs ?? 0) / savedSamplesMax;
  const kept: Sample[] = [];
  for (const sample of samples) if ((kept.at(-1)?.ageMs ?? Infinity) - sample.ageMs >= distanceMs) kept.push(sample);
  return kept;
}
