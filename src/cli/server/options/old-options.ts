/**
 * The options of etcd 3.4, 3.5 and 3.6 that etcd 3.7 no longer has, and what each one means here. `translate.ts` applies
 * the table, and `tests/differential/old-options.test.js` checks it against those versions.
 */
import type { FeatureName } from '../feature-gates.js';
import { anyOption, type Config, type OptionName } from '../options.js';
import { boolean, text, type ValueType } from './value-types.js';

export type Meaning =
  /** `convert` returns the option's value, or undefined if the old value stood for "not set". */
  | { readonly kind: 'option'; readonly name: OptionName; readonly convert: (value: unknown) => unknown }
  | { readonly kind: 'gate'; readonly name: FeatureName }
  /** The option is ignored, unless `validate` returns a reason why that would be unsafe. */
  | {
      readonly kind: 'none';
      readonly reason: string;
      readonly validate?: (value: unknown, config: Config) => string | undefined;
    };

export interface OldOption {
  /** Undefined if only the configuration file key is obsolete. */
  readonly flag: string | undefined;
  readonly fileKeys: readonly string[];
  readonly type: ValueType<unknown>;
  readonly meaning: Meaning;
}

const old = <T>(flag: string, type: ValueType<T>, meaning: Meaning): OldOption => ({
  flag,
  fileKeys: [flag],
  type: type as ValueType<unknown>,
  meaning,
});

const renamed = (flag: string, name: OptionName, convert = (value: unknown) => value): OldOption =>
  old(flag, anyOption(name).type, { kind: 'option', name, convert });

/** An option that lost its `experimental-` prefix, but kept its type and unit. */
const graduated = (name: OptionName, convert?: (value: unknown) => unknown): OldOption =>
  renamed(`experimental-${anyOption(name).flag}`, name, convert);

const gate = (flag: string, name: FeatureName): OldOption => old(flag, boolean, { kind: 'gate', name });

export const oldOptions: readonly OldOption[] = [
  graduated('backendBboltFreelistType'),
  graduated('defragThresholdMegabytes'),
  graduated('compactHashCheckMs'),
  graduated('compactionBatchLimit'),
  graduated('compactionSleepMs'),
  graduated('corruptCheckMs'),
  graduated('distributedTracingAddress'),
  graduated('distributedTracingInstanceId'),
  graduated('distributedTracingSamplingRate'),
  graduated('distributedTracingServiceName'),
  graduated('downgradeCheckMs'),
  graduated('enableDistributedTracing'),
  graduated('memoryMlock'),
  graduated('peerSkipClientSanVerification'),
  {
    ...graduated('catchUpEntries'),
    fileKeys: ['experimental-snapshot-catch-up-entries', 'experimental-snapshot-catchup-entries'],
  },
  graduated('warningApplyMs'),
  graduated('warningUnaryMs', (ms) => ms || undefined),
  graduated('progressNotifyMs'),
  gate('experimental-compact-hash-check-enabled', 'CompactHashCheck'),
  gate('experimental-enable-lease-checkpoint', 'LeaseCheckpoint'),
  gate('experimental-enable-lease-checkpoint-persist', 'LeaseCheckpointPersist'),
  gate('experimental-initial-corrupt-check', 'InitialCorruptCheck'),
  gate('experimental-stop-grpc-service-on-defrag', 'StopGRPCServiceOnDefrag'),
  gate('experimental-txn-mode-write-with-shared-buffer', 'TxnModeWriteWithSharedBuffer'),
  old('debug', boolean, { kind: 'option', name: 'logLevel', convert: (on) => (on ? 'debug' : undefined) }),
  renamed('log-output', 'logOutputs', (outputs) => (['', 'default'].includes(String(outputs)) ? undefined : outputs)),
  { ...renamed('discovery-fallback', 'discoveryFallback', (word) => word || undefined), flag: undefined },
  old('log-package-levels', text, { kind: 'none', reason: '--log-level applies to the whole log' }),
  old('next-cluster-version-compatible', boolean, {
    kind: 'none',
    reason: 'only etcd 3.4 needs it, to run on data written by 3.5',
  }),
  old('experimental-enable-v2v3', text, {
    kind: 'none',
    reason: 'Quorate cannot store v2 keys in the v3 key space',
    validate: (prefix, { servesV2 }) =>
      prefix === '' || !servesV2
        ? undefined
        : 'v2 clients would see an empty store instead of their keys. Copy those keys to a v2 store and remove the option, or turn off --enable-v2',
  }),
];

/** A value that a current option no longer accepts. If it is safe to ignore, the option's default is used instead. */
export interface OldValue {
  readonly name: OptionName;
  readonly value: string;
  readonly reason: string;
  /** Whether the value is safe to ignore. If this returns false, the value is validated like any other. */
  readonly isIgnored?: (config: Config) => boolean;
}

export const oldValues: readonly OldValue[] = [
  { name: 'logger', value: 'capnslog', reason: 'logs always use the "zap" format' },
  { name: 'v2Deprecation', value: 'not-yet', reason: 'only --enable-v2 decides whether the v2 API is served' },
  {
    name: 'discoveryFallback',
    value: 'proxy',
    reason: 'it applies only with --discovery',
    isIgnored: ({ discovery }) => discovery === '',
  },
  {
    name: 'autoCompactionMode',
    value: '',
    reason: 'an empty mode is accepted only while automatic compaction is off',
    // etcd 3.5 never compacted with an empty mode, so falling back to the default could discard history.
    isIgnored: ({ autoCompactionRetention }) => ['', '0'].includes(autoCompactionRetention),
  },
];

export const oldFlags: ReadonlyMap<string, OldOption> = new Map(
  oldOptions.flatMap((option) => (option.flag === undefined ? [] : [[option.flag, option]])),
);
