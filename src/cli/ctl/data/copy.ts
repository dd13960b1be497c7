/** `quoratectl cp` and `quoratectl mv`. The decisions are in `relocation.ts`. */

import type { Bytes } from '../../../base/bytes.js';
import { countText } from '../../../base/text/count-text.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { EtcdError } from '../../../client/errors.js';
import { type KeyValue, kvService } from '../../../gen/api.js';
import { smallWriteBytesMax } from '../../../quotas/tenant.js';
import type { Command } from '../../command-tree.js';
import { bool } from '../../flags.js';
import { argumentBytes } from '../argument-bytes.js';
import type { KeyChange } from '../bulk/index-guard.js';
import { runSteps } from '../bulk/txn-steps.js';
import { cancelSignal } from '../concurrency/interruption.js';
import { badArguments, exitCode, Failure, withNote } from '../failure.js';
import { groups } from '../groups.js';
import { assumeNoIndexFlag, checkIndexes, invalidatingIndexes } from '../index-check.js';
import { forceLeasedFlag, keyLines, leasedAdvice } from '../leased-keys.js';
import { type PlannedWrite, pairsUnder, sizeOf, warnOfQuotas } from '../quota-forecast.js';
import { inSession, type Session } from '../session.js';
import {
  destinationOf,
  isOmitted,
  type Outcome,
  type Plan,
  planOf,
  type Relocation,
  RelocationRun,
  type ReplacedKey,
  validateRelocation,
} from './relocation.js';

const wording = {
  copy: { name: 'cp', short: 'Copies', verb: 'copy', past: 'copied' },
  move: { name: 'mv', short: 'Renames', verb: 'rename', past: 'renamed' },
} as const;

const commandOf = (kind: Relocation['kind']): Command => ({
  use: `${wording[kind].name} <from> <to>`,
  short: `${wording[kind].short} a key, or all keys with a prefix`,
  long: `${wording[kind].short} a key, or all keys with a prefix. Keys keep their leases. Stop the clients that write to them first.

It never moves, overwrites or copies the keys of a lock. It moves or overwrites other keys with a lease only with --${forceLeasedFlag.name}.

It uses one transaction if it can. Otherwise it goes key by key, and says so.`,
  group: groups.keyValue,
  isExtension: true,
  flags: [
    bool('prefix', 'treat both arguments as prefixes'),
    bool('dry-run', 'print what would be overwritten without making changes'),
    bool('overwrite', 'replace keys that exist at the destination'),
    bool('overwrite-older', 'where a key exists in both places, keep the value that was written last'),
    bool('atomic', 'fail instead of using more than one transaction'),
    forceLeasedFlag,
    assumeNoIndexFlag,
  ],
  run: inSession((session) => relocate(session, jobOf(session, kind))),
});

export const copyCommand = commandOf('copy');
export const moveCommand = commandOf('move');

const errorTexts = {
  empty: 'the source and the destination must not be empty',
  same: 'the source and the destination are the same',
  nested:
    'one prefix begins with the other, so the keys would land among their sources. Go through a third prefix, or add a slash that is missing',
} as const;

function jobOf(session: Session, kind: Relocation['kind']): Relocation {
  const [from, to, ...rest] = session.args.map(argumentBytes);
  if (from === undefined || to === undefined || rest.length > 0)
    throw badArguments(`${wording[kind].name} takes a source and a destination`);
  const job = {
    kind,
    from,
    to,
    isPrefix: session.isOn('prefix'),
    keepsNewer: session.isOn('overwrite-older'),
    forcesLeased: session.isOn(forceLeasedFlag.name),
  };
  if (job.keepsNewer && session.isOn('overwrite')) throw badArguments('choose --overwrite or --overwrite-older');
  const error = validateRelocation(job);
  if (error !== undefined) throw badArguments(errorTexts[error]);
  if (job.isPrefix && endsWithSlash(from) !== endsWithSlash(to))
    session.output.err(
      'Warning: only one of the prefixes ends with a slash. The prefix is replaced exactly as given.\n',
    );
  return job;
}

const endsWithSlash = (key: Bytes): boolean => key.at(-1) === 0x2f;
const failure = (text: string) => new Failure(text, exitCode.error);

async function relocate(session: Session, job: Relocation): Promise<void> {
  const { verb, past } = wording[job.kind];
  const plan = await runSteps(planOf(job), (txn) => session.bulkCaller().call(kvService.txn, txn));
  if (plan.keys === 0)
    throw failure(
      job.isPrefix
        ? `no key begins with ${visibleText(job.from)}`
        : `the key ${visibleText(job.from)} does not exist. To ${verb} a folder, add --prefix`,
    );
  if (plan.locks.length > 0)
    throw failure(
      `some of the keys belong to these locks or elections:\n${keyLines(plan.locks.map((name) => visibleText(name)))}A waiter would take over while the holder goes on working. Stop their clients first. Nothing was changed.`,
    );
  const exceedsQuota = await warnOfQuotas(session, { under: job.to, writes: () => writesOf(session, job, plan) });
  const isDry = session.isOn('dry-run');
  if (isDry) session.print(plan.replaced.map((each) => `overwrite ${replacedText(each)}\n`));
  if (plan.replaced.length > 0 && !session.isOn('overwrite') && job.keepsNewer !== true)
    throw failure(
      `this would overwrite ${countText(plan.replaced.length, 'key')}:\n${keyLines(plan.replaced.map(replacedText))}Nothing was changed. To replace them, add --overwrite.${plan.replaced.some(({ isNewer }) => isNewer) ? ' To keep the newer values, add --overwrite-older instead.' : ''}`,
    );
  if (plan.leased.length > 0 && job.forcesLeased !== true)
    throw failure(
      `this would ${job.kind === 'move' ? 'move or ' : ''}overwrite ${countText(plan.leased.length, 'key')} with a lease:\n${keyLines(plan.leased.map((key) => visibleText(key)))}Nothing was changed. ${leasedAdvice}`,
    );
  await checkIndexes(session, putsOf(session, job, plan));
  if (plan.omitted > 0)
    session.output.err(
      `Note: this leaves out ${countText(plan.omitted, 'key')} of locks or indexes, which clients create themselves.\n`,
    );
  const run = new RelocationRun(job, plan, { isDry });
  const signal = cancelSignal();
  const cluster = invalidatingIndexes(session, session.bulkCaller(signal));
  const outcome = await runSteps(run.steps(session.isOn('atomic')), async (txn) => {
    signal.throwIfAborted();
    return cluster.call(kvService.txn, txn);
  }).catch((cause: unknown) => {
    const isUncertain = cause instanceof EtcdError && cause.is('outcomeUnknown');
    const caveat = isUncertain ? ' The last transaction may also have been applied.' : '';
    const note = `It stopped after at least ${countText(run.done, 'key')}.${caveat} It is safe to run it again.`;
    throw withNote(cause, isDry ? 'Nothing was changed.' : note);
  });
  if (outcome.kind === 'rejected') throw failure(`${rejectionTexts[outcome.reason]}. Nothing was changed.`);
  // The server applies quotas only to real writes.
  if (isDry && exceedsQuota) throw failure('this does not fit the quotas. Nothing was changed.');
  const how = outcome.kind === 'atomic' ? 'in one transaction' : 'in several transactions, not atomically';
  const done = `${countText(run.done, 'key')} ${how}`;
  if (isDry) session.print(`would ${verb} ${done}, and overwrite ${plan.replaced.length}\n`);
  else session.print(`${past} ${done}${outcome.kind === 'atomic' ? `, at revision ${outcome.revision}` : ''}\n`);
  if (outcome.kind === 'inSteps' && outcome.left > 0) throw failure(leftoverText(outcome, job, isDry));
}

/** The source pairs that are written to the destination. */
async function* sourcesOf(session: Session, job: Relocation, plan: Plan): AsyncGenerator<KeyValue> {
  const cluster = session.bulkCaller();
  const sources = job.isPrefix
    ? pairsUnder(cluster, job.from)
    : (await cluster.call(kvService.range, { key: job.from })).kvs;
  for await (const source of sources) if (!isOmitted(job, source, plan.indexKeys)) yield source;
}

async function* putsOf(session: Session, job: Relocation, plan: Plan): AsyncGenerator<KeyChange> {
  for await (const { key, value } of sourcesOf(session, job, plan))
    yield { key: destinationOf(job, key), put: { value } };
}

async function* writesOf(session: Session, job: Relocation, plan: Plan): AsyncGenerator<PlannedWrite> {
  // A single transaction deletes a prefix as a range, which quotas do not credit as freed space.
  const freesQuota = job.kind === 'move' && !(job.isPrefix && plan.fitsOneTxn);
  const requiresSource = job.kind === 'move' || !plan.fitsOneTxn;
  let txnBytes = 0;
  for await (const { key, value } of sourcesOf(session, job, plan)) {
    if (freesQuota) yield { key, put: undefined };
    const write = { key: destinationOf(job, key), put: { value } };
    txnBytes = (plan.fitsOneTxn ? txnBytes : 0) + sizeOf(write.key, write.put);
    const hasMargin = freesQuota || (requiresSource && txnBytes <= smallWriteBytesMax);
    yield { ...write, source: hasMargin ? { key, isDeleted: freesQuota } : undefined };
  }
}

const rejectionTexts = {
  changed: 'another client has just written to the destination',
  lock: 'another client has just taken a lock among these keys',
  leased: 'another client has just put a key with a lease among these keys',
  busy: 'other clients keep changing these keys',
  tooLarge: 'this does not fit one transaction',
} as const;

const leaseTexts = {
  none: '',
  removed: ' (loses its lease, and no longer expires)',
  ofSource: " (gets its source's lease)",
};

const replacedText = ({ key, isNewer, lease }: ReplacedKey): string =>
  `${visibleText(key)}${isNewer ? ' (newer than its source)' : ''}${leaseTexts[lease]}`;

function leftoverText(
  { left, skipped }: Extract<Outcome, { kind: 'inSteps' }>,
  { kind, from }: Relocation,
  isDry: boolean,
): string {
  const reasons = {
    changed: 'another client has written to its destination',
    lock: 'it or its destination belongs to a lock',
    leased: 'it or its destination has a lease',
    tooLarge: 'too large for a transaction',
  };
  const lines = keyLines(skipped.map(({ key, reason }) => `${visibleText(key)}: ${reasons[reason]}`));
  const was = left === 1 ? 'was' : 'were';
  const head =
    kind === 'move'
      ? `${isDry ? 'would be' : was} left under ${visibleText(from)}`
      : `${isDry ? 'would not be' : `${was} not`} copied`;
  const busy =
    left > skipped.length
      ? 'Clients are still writing to these keys. Stop them, and compare both prefixes: a client that found its key missing may have started again from nothing.'
      : '';
  return `${countText(left, 'key')} ${head}\n${lines}${busy}`.trimEnd();
}
