/** `quoratectl undo`: returns a prefix to an earlier state, from the live history. The decisions are in `reversal.ts`. */
import { type Bytes, noBytes } from '../../../base/bytes.js';
import { countText } from '../../../base/text/count-text.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { abortable } from '../../../client/abortable.js';
import type { Caller } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import { spanOf } from '../../../client/kv/keys.js';
import { authService, kvService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { bool, text } from '../../flags.js';
import { argumentBytes } from '../argument-bytes.js';
import type { Write } from '../batch-writer.js';
import { cancelSignal } from '../concurrency/interruption.js';
import { askToProceed } from '../consent.js';
import { connectionFlagsOf } from '../context/connection-flags.js';
import { pastFlags, pastRevision } from '../data/past-revision.js';
import { badArguments, exitCode, Failure, withNote } from '../failure.js';
import { groups } from '../groups.js';
import { assumeNoIndexFlag, checkIndexes, invalidatingIndexes } from '../index-check.js';
import { writesOf } from '../kv/write-history.js';
import { warnOfQuotas } from '../quota-forecast.js';
import { inSession, type Session } from '../session.js';
import { authorshipOf, eventsBetween } from './past-writes.js';
import { PlanText } from './plan-text.js';
import { plannedWrites, type Reversal, reverse, stepsOf, writeOf } from './reversal.js';

export const undoCommand: Command = {
  use: 'undo <prefix> --time T | --rev N',
  short: 'Returns the keys under a prefix to an earlier time or revision',
  long: `Returns the keys under a prefix to an earlier time or revision: changed keys get their values back, deleted ones return, and
new ones are deleted. It needs no backup, but the history must not be compacted. It shows its plan and asks first.

It skips keys that have or had a lease and jobs that are running, and keeps whatever is written after the plan.`,
  example: '  quoratectl undo /app/ --time "15m ago" --by deploy --dry-run',
  group: groups.keyValue,
  isExtension: true,
  flags: [
    ...pastFlags('return to'),
    text('by', 'undo only the keys that this user alone has written; needs root'),
    bool('dry-run', 'print the whole plan, and change nothing'),
    bool('yes', 'do not ask before making the changes'),
    assumeNoIndexFlag,
  ],
  run: inSession(undo),
};

const failure = (message: string) => new Failure(message, exitCode.error);
const isError = (cause: unknown, name: 'compacted' | 'permissionDenied' | 'userNotFound' | 'outcomeUnknown') =>
  cause instanceof EtcdError && cause.is(name);

async function undo(session: Session): Promise<void> {
  const job = await jobOf(session);
  const writes = await showPlan(session, job).catch((cause: unknown) => {
    throw explainCompaction(cause, job);
  });
  if (writes === 0) return session.print('Nothing to undo.\n');
  if (session.isOn('dry-run')) return session.print('This was a dry run: nothing has changed.\n');
  await askToProceed(session);
  await carryOut(session, job, writes);
}

async function jobOf(session: Session): Promise<Reversal> {
  const prefix = argumentBytes(session.onlyArgument('undo takes one prefix'));
  if (prefix.length === 0) throw badArguments('the prefix must not be empty');
  if (session.isGiven('by') && session.text('by') === '') throw badArguments('--by needs the name of a user');
  const revision = await pastRevision(session);
  if (revision === undefined) throw badArguments('undo needs --time or --rev');
  const span = spanOf({ prefix }, noBytes);
  const { header } = await session.call(kvService.range, { ...span, countOnly: true });
  const planRevision = header?.revision ?? 0;
  const eventsUntil = (last: number) => eventsBetween(session, span, planRevision, last);
  const job = { prefix, revision, planRevision, eventsUntil };
  if (revision > job.planRevision)
    throw failure(`revision ${revision} is in the future: the latest is ${job.planRevision}`);
  return session.isGiven('by') ? { ...job, authorship: await authorshipOf(session, session.text('by'), job) } : job;
}

const explainCompaction = (cause: unknown, { revision }: Reversal): unknown =>
  isError(cause, 'compacted')
    ? failure(`revision ${revision} has been compacted, so only a backup has it: see quoratectl backup restore --help`)
    : cause;

/** Prints the plan, and returns the number of its writes. Throws if it must not be carried out. */
async function showPlan(session: Session, job: Reversal): Promise<number> {
  const cluster = session.bulkCaller();
  const plan = new PlanText(session);
  const mayWriteAll = await mayDelete(cluster, spanOf({ prefix: job.prefix }, noBytes));
  async function* shownWrites(): AsyncGenerator<Write> {
    for await (const step of stepsOf(cluster, job)) {
      const write = writeOf(step);
      await plan.add(step);
      if (write && !mayWriteAll && !(await mayDelete(cluster, { key: write.key })))
        throw failure(`permission denied: you may not write ${visibleText(write.key)}. Nothing was changed.`);
      if (write !== undefined) yield write;
    }
    plan.end();
  }
  await checkIndexes(session, shownWrites());
  if (plan.count('unknownAuthor') > 0)
    throw failure(
      'no running member knows who made some of these writes, so --by cannot be used. Nothing was changed.',
    );
  // A user who has been deleted is still known by the writes.
  if (plan.isEmpty && session.isGiven('by')) await requireUser(session, session.text('by'));
  const exceedsQuota = await warnOfQuotas(session, { under: job.prefix, writes: () => plannedWrites(cluster, job) });
  if (exceedsQuota && session.isOn('dry-run')) throw failure('this does not fit the quotas. Nothing was changed.');
  return plan.count('revert', 'recreate', 'delete');
}

/** Without comparisons, the failure branch never runs, but the server still authorizes it. */
const mayDelete = (cluster: Pick<Caller, 'call'>, range: { readonly key: Bytes }): Promise<boolean> =>
  cluster.call(kvService.txn, { failure: [{ requestDeleteRange: range }] }).then(
    () => true,
    (cause: unknown) => (isError(cause, 'permissionDenied') ? false : Promise.reject(cause)),
  );

async function requireUser(session: Session, name: string): Promise<void> {
  await session.call(authService.userGet, { name }).catch((cause: unknown) => {
    throw isError(cause, 'userNotFound') ? failure(`the user ${visibleText(name)} is unknown`) : cause;
  });
}

const keptTexts = {
  conflict: 'written after the plan',
  claimed: 'written or claimed after the plan',
  takenBack: 'deleted after the plan, so it was recreated only for a moment',
  tooLarge: 'its old value is too large for a conditional write',
  leaseEnded: 'its lease has ended',
} as const;

async function carryOut(session: Session, job: Reversal, planned: number): Promise<void> {
  const addFlags = connectionFlagsOf(session);
  const commandFor = (rev: number, by: string | undefined) =>
    addFlags(
      shellCommand('quoratectl undo', job.prefix, {
        rev,
        by: by || undefined,
        [assumeNoIndexFlag.name]: session.isOn(assumeNoIndexFlag.name),
      }),
    );
  // Printed first, because a process that is killed prints nothing more.
  session.output.err(`The state before this undo is revision ${job.planRevision}.\n`);
  const signal = cancelSignal();
  const guarded = invalidatingIndexes(session, session.bulkCaller(signal));
  let [written, kept, ownRevision] = [0, 0, 0];
  const cluster: Pick<Caller, 'call'> = {
    async call(method, request, options) {
      signal.throwIfAborted();
      return guarded.call(method, request, options);
    },
  };
  // A watch waits through an outage, so the signal must end that wait.
  async function* eventsUntil(revision: number) {
    const history = job.eventsUntil(revision)[Symbol.asyncIterator]();
    for (;;) {
      const next = await abortable(history.next(), signal);
      if (next.done) return;
      yield next.value;
    }
  }
  try {
    await reverse(cluster, { ...job, eventsUntil }, ({ key, unless }, outcome, revision) => {
      if (outcome === 'written') [written, ownRevision] = [written + 1, revision];
      else {
        if (outcome === 'takenBack') written--;
        kept++;
        const reason = keptTexts[outcome === 'conflict' && unless ? 'claimed' : outcome];
        session.print(`${'kept'.padEnd(9)}${visibleText(key)}  (${reason})\n`);
      }
    });
  } catch (cause) {
    if (isError(cause, 'compacted')) throw explainCompaction(cause, job);
    const caveat = isError(cause, 'outcomeUnknown') ? 'The last transaction may also have been applied. ' : '';
    throw withNote(cause, `${caveat}To plan the rest, run: ${commandFor(job.revision, session.text('by'))}`);
  } finally {
    session.print(`Undid ${written} of ${countText(planned, 'key')}.\n`);
    if (written > 0)
      session.print(`To undo this, run: ${commandFor(job.planRevision, await userOf(session, ownRevision))}\n`);
  }
  if (kept > 0) throw failure(`${countText(kept, 'key')} could not be undone`);
}

/** The user who made a write, if the cluster tells. With it, undoing the undo spares the writes of other users. */
const userOf = (session: Session, revision: number): Promise<string | undefined> =>
  writesOf(session, [revision]).then(
    (writes) => writes?.[0]?.user,
    () => undefined,
  );
