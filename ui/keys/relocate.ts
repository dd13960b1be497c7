/** Copies or renames through the gateway, with the decisions of `quoratectl cp` and `mv`. It is loaded on first use. */
import type { Init } from '../../src/base/message-table';
import {
  type Plan,
  planOf,
  type Relocation,
  RelocationRun,
  runSteps,
  validateRelocation,
} from '../../src/cli/ctl/data/relocation';
import { TxnRequest, TxnResponse } from '../../src/gen/api';
import { fetchJson, paced } from '../api/api';
import { shownKey } from '../api/bytes';
import { errorMessage } from '../api/errors';
import { type Json, jsonOf, messageIn } from '../api/gateway-json';
import { t } from '../app/texts';
import type { Operation, Review } from '../components/confirmation';
import { whole } from '../components/format';

const keysShown = 20;
const locksShown = 3;

const send = async (txn: Init<TxnRequest>): Promise<TxnResponse> =>
  messageIn(TxnResponse, await fetchJson<Json>('v3/kv/txn', jsonOf(TxnRequest, txn)));

/** Makes the plan. The user reviews it before anything is written. */
export async function reviewOf(job: Relocation, { stopped }: Operation, onChanged: () => void): Promise<Review> {
  if (validateRelocation(job) !== undefined) throw new Error(t('The source and the destination must not overlap.'));
  const plan = await runSteps(planOf(job), async (txn) => {
    stopped.throwIfAborted();
    return paced(() => send(txn), stopped);
  });
  if (plan.keys === 0) throw new Error(t('No such key exists.'));
  const { keys, replaced, fitsOneTxn, locks } = plan;
  const how = fitsOneTxn
    ? t('Keys: {n}, in one transaction.', { n: whole(keys) })
    : t('Keys: {n}, in several transactions. This is not atomic.', { n: whole(keys) });
  const loss =
    replaced.length === 0 ? t('Nothing is overwritten.') : t('Keys to overwrite: {n}.', { n: whole(replaced.length) });
  const names = locks.slice(0, locksShown).map(shownKey).join(', ') + (locks.length > locksShown ? ', …' : '');
  const warning = t(
    'Some keys belong to locks or elections: {names}. A waiter would take over while the holder goes on working.',
    { names },
  );
  return {
    text: `${how} ${loss}${locks.length > 0 ? ` ${warning}` : ''}`,
    items: [
      ...replaced.slice(0, keysShown).map(({ key }) => shownKey(key)),
      ...(replaced.length > keysShown ? [t('and {n} more', { n: whole(replaced.length - keysShown) })] : []),
    ],
    label: replaced.length > 0 ? t('Overwrite') : job.kind === 'copy' ? t('Copy') : t('Rename'),
    isDanger: replaced.length + locks.length > 0,
    run: (running) => carryOut(job, plan, running).finally(onChanged),
  };
}

async function carryOut(job: Relocation, plan: Plan, { stopped, setProgress }: Operation): Promise<string> {
  const run = new RelocationRun(job, plan);
  const done = () => t('Keys done: {n}.', { n: whole(run.done) });
  // The user has agreed to one transaction if the plan promised that.
  const outcome = await runSteps(run.steps(plan.fitsOneTxn), async (txn) => {
    stopped.throwIfAborted();
    setProgress(`${whole(run.done)} / ${whole(plan.keys)}`);
    return paced(() => send(txn), stopped);
  }).catch((cause: unknown) => {
    throw new Error(
      `${stopped.aborted ? t('Stopped.') : errorMessage(cause)} ${done()} ${t('You can safely do it again.')}`,
    );
  });
  if (outcome.kind === 'rejected')
    throw new Error(
      outcome.reason === 'tooLarge'
        ? t('This does not fit one transaction. Nothing was changed. Use the command instead.')
        : t('Other clients are changing these keys. Nothing was changed.'),
    );
  if (outcome.kind === 'atomic' || outcome.left === 0) return done();
  throw new Error(
    `${done()} ${t('Keys left, because other clients changed them or they are too large: {n}.', { n: whole(outcome.left) })}`,
  );
}
