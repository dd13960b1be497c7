/** `quoratectl check`: measures a cluster's write performance and memory use. */

import { errorText } from '../../../base/error-text.js';
import { quote } from '../../../base/text/go-text.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { type DeleteRangeResponse, kvService, maintenanceService } from '../../../gen/api.js';
import { outlivesHangup, raise } from '../../../host/process/signals.js';
import type { Command, CommandFlag } from '../../command-tree.js';
import { bool, text } from '../../flags.js';
import { limitArguments } from '../argument-limit.js';
import { cancelSignal } from '../concurrency/interruption.js';
import { endpointsOf } from '../connect.js';
import { connectionFlagsOf } from '../context/connection-flags.js';
import { badArguments, badFeature, exitCode, Failure, goErrorText, invalidInput, withNote } from '../failure.js';
import { groups } from '../groups.js';
import { keyRange } from '../kv/key-range.js';
import { fetchMetrics } from '../metrics.js';
import { warnOfLoad } from '../quota-forecast.js';
import { inSession, type Session } from '../session.js';
import { LoadGenerator } from './load-generator.js';

/** Cleanup gets a longer timeout, because it deletes and compacts many keys. */
const cleanupOptions = { timeoutMs: 30_000 };
const sizes = { small: 's', medium: 'm', large: 'l', xLarge: 'xl' } as const;
type Size = (typeof sizes)[keyof typeof sizes];

const perfSeconds = 60;
const slowestSecondsMax = 0.5;
const stddevSecondsMax = 0.1;
/** The fraction of the target write rate that is needed to pass. */
const rateFractionMin = 0.9;

const perfLoads: Readonly<Record<Size, { readonly clients: number; readonly writesPerSecond: number }>> = {
  s: { clients: 50, writesPerSecond: 150 },
  m: { clients: 200, writesPerSecond: 1000 },
  l: { clients: 500, writesPerSecond: 8000 },
  xl: { clients: 1000, writesPerSecond: 15_000 },
};
const datascaleLoads: Readonly<Record<Size, { readonly clients: number; readonly pairs: number }>> = {
  s: { clients: 50, pairs: 10_000 },
  m: { clients: 200, pairs: 100_000 },
  l: { clients: 500, pairs: 1_000_000 },
  xl: { clients: 1000, pairs: 3_000_000 },
};

function sizeOf(session: Session): Size {
  const name = session.text('load');
  const size = Object.entries(sizes).find((names) => names.includes(name))?.[1];
  if (size === undefined) throw badFeature(`unknown load option ${name}`);
  return size;
}

const checkFlags = (kind: 'performance' | 'datascale', helpSuffix: string): readonly CommandFlag[] => [
  {
    ...text(
      'load',
      `The ${kind} check's workload model. Accepted workloads: s(small), m(medium), l(large), xl(xLarge)${helpSuffix}`,
      's',
    ),
    choices: Object.keys(sizes),
  },
  text(
    'prefix',
    `The prefix for writing the ${kind} check's keys.`,
    kind === 'performance' ? '/etcdctl-check-perf/' : '/etcdctl-check-datascale/',
  ),
  bool('auto-compact', 'Compact storage with last revision after test is finished.'),
  bool('auto-defrag', 'Defragment storage after test is finished.'),
];

/** Fails unless the prefix is empty, because the check deletes everything under it afterwards. */
async function requireEmpty(session: Session, quoteMark: string): Promise<void> {
  const prefix = session.text('prefix');
  if (prefix === '') throw badArguments('--prefix must not be empty, because the check deletes all keys under it');
  const { kvs } = await session.call(kvService.range, { ...keyRange([prefix], true, false), limit: 1 });
  if (kvs.length === 0) return;
  const remedy = quoteMark + connectionFlagsOf(session)(shellCommand('quoratectl del --prefix', prefix)) + quoteMark;
  throw invalidInput(`prefix ${quote(prefix)} has keys. Delete with ${remedy} first`);
}

function deleteKeys(session: Session): Promise<DeleteRangeResponse> {
  return session.call(kvService.deleteRange, keyRange([session.text('prefix')], true, false), cleanupOptions);
}

/** Runs `work`, which writes the check's keys. If it fails or is interrupted, deletes them. */
async function deletingKeysOnFailure<T>(session: Session, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const signal = cancelSignal();
  if (!outlivesHangup) process.once('SIGHUP', () => raise('SIGTERM'));
  try {
    const result = await work(signal);
    signal.throwIfAborted();
    return result;
  } catch (cause) {
    await deleteKeys(session).catch((failure: unknown) => {
      throw withNote(failure, `The check's keys under ${quote(session.text('prefix'))} could not be deleted.`);
    });
    throw cause;
  }
}

async function cleanUp(session: Session): Promise<void> {
  const deleted = await deleteKeys(session);
  if (session.isOn('auto-compact')) {
    const revision = deleted.header?.revision ?? 0;
    session.print(`Compacting with revision ${revision}\n`);
    await session.call(kvService.compact, { revision, physical: true }, cleanupOptions);
    session.print(`Compacted with revision ${revision}\n`);
  }
  if (!session.isOn('auto-defrag')) return;
  for (const endpoint of await endpointsOf(session)) {
    session.print(`Defragmenting ${quote(endpoint)}\n`);
    await session.call(maintenanceService.defragment, {}, { ...cleanupOptions, endpoint });
    session.print(`Defragmented ${quote(endpoint)}\n`);
  }
}

function printErrors(session: Session, { errors }: LoadGenerator): void {
  if (errors.size > 0) session.print('FAIL: too many errors\n');
  for (const [error, count] of errors) session.print(`FAIL: ERROR(${error}) -> ${count}\n`);
}

const perfCommand: Command = {
  use: 'perf [options]',
  short: 'Check the performance of the etcd cluster',
  flags: checkFlags(
    'performance',
    '. Different workload models use different configurations in terms of number of clients and expected throughput.',
  ),
  run: inSession(async (session) => {
    limitArguments('check perf', session.args, 0);
    const rate = perfLoads[sizeOf(session)];
    await requireEmpty(session, "'");
    const options = { ...rate, prefix: session.text('prefix'), keyBytes: 256, valueBytes: 1024 };
    const [perSecond, bytesEach] = [rate.writesPerSecond, options.keyBytes + options.valueBytes];
    await warnOfLoad(session, options.prefix, { keys: perSecond * perfSeconds, bytesEach, perSecond });
    const load = new LoadGenerator(await session.channel(), options);
    await deletingKeysOnFailure(session, (signal) =>
      load.run((_started, seconds) => signal.aborted || seconds >= perfSeconds),
    );
    let isClean = true;
    await cleanUp(session).catch((cause: unknown) => {
      isClean = false;
      session.print(`FAIL: Cleanup failed during key deletion: ERROR(${goErrorText(cause)})\n`);
    });
    printErrors(session, load);
    const { writesPerSecond, slowestSeconds, stddevSeconds } = load;
    const isRateOk = writesPerSecond / rate.writesPerSecond > rateFractionMin;
    const writes = `${Math.floor(writesPerSecond) + 1} writes/s`;
    session.print(isRateOk ? `PASS: Throughput is ${writes}\n` : `FAIL: Throughput too low: ${writes}\n`);
    const isTimeOk = slowestSeconds <= slowestSecondsMax;
    const slowest = `${slowestSeconds.toFixed(6)}s`;
    session.print(isTimeOk ? `PASS: Slowest request took ${slowest}\n` : `Slowest request took too long: ${slowest}\n`);
    const isStddevOk = stddevSeconds <= stddevSecondsMax;
    const deviation = `${stddevSeconds.toFixed(6)}s`;
    session.print(isStddevOk ? `PASS: Stddev is ${deviation}\n` : `Stddev too high: ${deviation}\n`);
    const hasPassed = isClean && load.errors.size === 0 && isRateOk && isTimeOk && isStddevOk;
    session.print(hasPassed ? 'PASS\n' : 'FAIL\n');
    if (!hasPassed) throw new Failure('', exitCode.error);
  }),
};

const datascaleCommand: Command = {
  use: 'datascale [options]',
  short: 'Check the memory usage of holding data for different workloads on a given server endpoint.',
  long: 'Measures how much memory the member of the first endpoint needs for keys and values.',
  flags: checkFlags('datascale', ''),
  run: inSession(async (session) => {
    limitArguments('check datascale', session.args, 0);
    const { clients, pairs } = datascaleLoads[sizeOf(session)];
    await requireEmpty(session, '');
    const before = await memoryOf(session, 'before');
    session.print(
      `Start data scale check for work load [${pairs} key-value pairs, 1024 bytes per key-value, ${clients} concurrent clients].\n`,
    );
    const options = { clients, prefix: session.text('prefix'), keyBytes: 512, valueBytes: 512 };
    await warnOfLoad(session, options.prefix, {
      keys: pairs,
      bytesEach: options.keyBytes + options.valueBytes,
      // Two per client: each has one request in flight, and the rate limiter rejects waits over half a second.
      perSecond: 2 * clients,
    });
    const load = new LoadGenerator(await session.channel(), options);
    const used = await deletingKeysOnFailure(session, async (signal) => {
      await load.run((started) => signal.aborted || started >= pairs);
      signal.throwIfAborted();
      return (await memoryOf(session, 'after')) - before;
    });
    await cleanUp(session);
    printErrors(session, load);
    if (load.errors.size > 0) throw new Failure('', exitCode.error);
    session.print(`PASS: Approximate system memory used : ${(used / 2 ** 20).toFixed(2)} MB.\n`);
  }),
};

async function memoryOf(session: Session, when: 'before' | 'after'): Promise<number> {
  const [endpoint = ''] = await endpointsOf(session);
  const bytes = await residentBytes(session, endpoint);
  if (typeof bytes === 'number') return bytes;
  session.print(`${bytes}\nFAIL: Could not read process_resident_memory_bytes ${when} the put operations.\n`);
  throw new Failure('', exitCode.error);
}

export const checkCommand: Command = {
  use: 'check <subcommand>',
  short: 'commands for checking properties of the etcd cluster. Use `quoratectl check --help` to see subcommands',
  long: 'commands for checking properties of the etcd cluster',
  group: groups.utility,
  flags: [],
  commands: [perfCommand, datascaleCommand],
};

/** Returns a member's memory usage from its metrics, or an error message. */
async function residentBytes(session: Session, endpoint: string): Promise<number | string> {
  const metric = 'process_resident_memory_bytes';
  try {
    const metrics = await fetchMetrics(session, endpoint, session.durationMs('command-timeout'));
    return metrics(metric) ?? `could not find: ${metric}`;
  } catch (cause) {
    return `fetch error: ${errorText(cause)}`;
  }
}
