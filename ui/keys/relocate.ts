/** Copies or renames through the gateway, with the decisions of `quoratectl cp` and `mv`. It is loaded on first use. */
import { equalBytes } from '../../src/base/bytes';
import type { KeyChange } from '../../src/cli/ctl/bulk/index-guard';
import { runSteps } from '../../src/cli/ctl/bulk/txn-steps';
import {
  destinationOf,
  isOmitted,
  type Plan,
  planOf,
  type Relocation,
  RelocationRun,
  type ReplacedKey,
  type SkippedKey,
  validateRelocation,
} from '../../src/cli/ctl/data/relocation';
import { shownKey, typedKey } from '../api/bytes';
import { errorMessage, LateFailure, mayHaveApplied } from '../api/errors';
import { replaceRoute, route } from '../app/route';
import { t } from '../app/texts';
import type { Operation, Review } from '../components/action';
import { whole } from '../components/format';
import { draftOf } from './drafts';
import { guardOf, indexWarning } from './index-review';
import { outlineOf } from './outline';
import { requireNoLeased, requireNoLocks } from './protected-keys';
import { get, rangeOf } from './store';
import { txnSender } from './txn-sender';

const namesShown = 10;

/** Lists the old and the new names. A folder stands for its keys. */
async function namesOf(job: Relocation): Promise<readonly string[]> {
  const line = (key: Uint8Array) => `${shownKey(key)} → ${shownKey(destinationOf(job, key))}`;
  return job.isPrefix ? outlineOf(job.from, line) : [line(job.from)];
}

async function* putsOf(job: Relocation, { indexKeys }: Plan): AsyncGenerator<KeyChange> {
  for await (const page of job.isPrefix ? rangeOf(job.from, 0) : [[await get(job.from)]])
    for (const source of page)
      if (source !== undefined && !isOmitted(job, { ...source, lease: BigInt(source.lease) }, indexKeys))
        yield { key: destinationOf(job, source.key), put: { value: source.value } };
}

const replacedTexts = {
  none: 'overwrites {key}',
  removed: 'overwrites {key}, and removes its lease',
  ofSource: "overwrites {key}, which gets its source's lease",
} as const;

function leaseWarning({ replaced, leased, omitted }: Plan): string {
  const detached = replaced.filter(({ lease }) => lease === 'removed').length;
  const counts = [
    ['Keys that lose their lease, and no longer expire: {n}.', detached],
    ['Keys with a lease, whose owners may still use them: {n}.', leased.length - detached],
    ['Keys to skip, because they belong to a lock or an index: {n}.', omitted],
  ] as const;
  return counts.map(([text, n]) => (n === 0 ? '' : ` ${t(text, { n: whole(n) })}`)).join('');
}

/** Makes the plan. The user reviews it before anything is written. */
export async function reviewOf(job: Relocation, { stopped }: Operation, onChanged: () => void): Promise<Review> {
  if (validateRelocation(job) !== undefined) throw new Error(t('The source and the destination must not overlap.'));
  const plan = await runSteps(planOf(job), txnSender(stopped));
  if (plan.keys === 0) throw new Error(t('No such key exists.'));
  const { keys, replaced, fitsOneTxn, locks } = plan;
  requireNoLocks(locks);
  requireNoLeased(plan.leased, job.forcesLeased);
  const isUnleased = ({ lease }: ReplacedKey) => Number(lease === 'none');
  const leasedFirst = replaced.toSorted((a, b) => isUnleased(a) - isUnleased(b));
  const how = fitsOneTxn
    ? t('Keys: {n}, in one transaction.', { n: whole(keys) })
    : t('Keys: {n}, in several transactions. This is not atomic.', { n: whole(keys) });
  const loss =
    replaced.length === 0 ? t('Nothing is overwritten.') : t('Keys to overwrite: {n}.', { n: whole(replaced.length) });
  return {
    text: `${how} ${loss}${leaseWarning(plan)}${await indexWarning(putsOf(job, plan), stopped)}`,
    items: [
      ...leasedFirst.slice(0, namesShown).map(({ key, lease }) => t(replacedTexts[lease], { key: shownKey(key) })),
      ...(replaced.length > namesShown ? [t('and {n} more', { n: whole(replaced.length - namesShown) })] : []),
      ...(await namesOf(job)),
    ],
    label: replaced.length > 0 ? t('Overwrite') : job.kind === 'copy' ? t('Copy') : t('Rename'),
    isDanger: replaced.length > 0,
    run: (running) => withOpenKeyFollowing(job, () => carryOut(job, plan, running)).finally(onChanged),
  };
}

/** Runs a job. If that renames the open key, the page shows it under its new name. A draft stays with the old one. */
async function withOpenKeyFollowing(job: Relocation, run: () => Promise<string>): Promise<string> {
  const opened = route.value;
  const key = typedKey(opened.param);
  const isSource = equalBytes(job.isPrefix ? key.subarray(0, job.from.length) : key, job.from);
  const isPlainView = opened.page === 'keys' && opened.option === '' && draftOf(opened.param) === undefined;
  if (job.kind !== 'move' || !isSource || !isPlainView || (await get(key)) === undefined) return run();
  const follow = async () => {
    const destination = destinationOf(job, key);
    const isMoved = (await get(key)) === undefined && (await get(destination)) !== undefined;
    if (isMoved && route.value === opened) replaceRoute('keys', shownKey(destination));
  };
  // The result of the job must neither wait for these reads, nor fail with them.
  return run().finally(() => void follow().catch(() => {}));
}

async function carryOut(job: Relocation, plan: Plan, { stopped, setProgress }: Operation): Promise<string> {
  const run = new RelocationRun(job, plan);
  const done = () => t('Keys done: {n}.', { n: whole(run.done) });
  const send = txnSender(stopped);
  const partly = () => t('Keys done: {n} of {all}.', { n: whole(run.done), all: whole(plan.keys) });
  let isUncertain = false;
  const sendTracked: typeof send = async (txn) => {
    setProgress(`${whole(run.done)} / ${whole(plan.keys)}`);
    stopped.throwIfAborted();
    return send(txn).catch((cause: unknown) => {
      isUncertain = mayHaveApplied(cause);
      throw cause;
    });
  };
  const account = () =>
    `${partly()} ${isUncertain ? `${t('The last transaction may also have been applied.')} ` : ''}${t('You can safely do it again.')}`;
  // The user has agreed to one transaction if the plan promised that.
  const outcome = await runSteps(run.steps(plan.fitsOneTxn), guardOf(sendTracked, stopped).send).catch(
    (cause: unknown) => {
      isUncertain ||= cause instanceof LateFailure;
      if (!stopped.aborted) throw new Error(`${errorMessage(cause).replace(/[.。]$/, '')}. ${account()}`);
    },
  );
  if (outcome === undefined) return `${t('Stopped.')} ${account()}`;
  if (outcome.kind === 'rejected')
    throw new Error(
      outcome.reason === 'tooLarge'
        ? t('This does not fit one transaction. Nothing was changed. Use the command instead.')
        : t('Other clients are changing these keys. Nothing was changed.'),
    );
  if (outcome.kind === 'atomic' || outcome.left === 0) return done();
  const unnamed = outcome.left - outcome.skipped.length;
  return [
    t('Only partly done.'),
    partly(),
    ...skipNotes(outcome.skipped),
    ...(unnamed > 0 ? [t('Keys left, because other clients kept changing them: {n}.', { n: whole(unnamed) })] : []),
  ].join(' ');
}

const skipTexts = {
  changed: 'Skipped, because other clients created or changed them or their destinations: {names}.',
  lock: 'Skipped, because they or their destinations now belong to a lock: {names}.',
  leased: 'Skipped, because they or their destinations now have a lease: {names}.',
  tooLarge: 'Skipped, because they are too large: {names}.',
} as const;

function skipNotes(skipped: readonly SkippedKey[]): readonly string[] {
  return [...new Set(skipped.map(({ reason }) => reason))].map((reason) => {
    const names = skipped.filter((each) => each.reason === reason).map(({ key }) => shownKey(key));
    const more = names.length > namesShown ? ` ${t('and {n} more', { n: whole(names.length - namesShown) })}` : '';
    return t(skipTexts[reason], { names: names.slice(0, namesShown).join(', ') + more });
  });
}
