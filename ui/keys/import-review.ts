/** Shows what an import would write, before it does. It is loaded on first use. */
import { lookUp, runSteps } from '../../src/cli/ctl/bulk/txn-steps';
import { PairReader } from '../../src/cli/ctl/data/pair-file';
import type { Caller } from '../../src/client/caller';
import { indexesService, kvService } from '../../src/gen/api';
import { shownKey } from '../api/bytes';
import { callGateway } from '../api/gateway-call';
import { t } from '../app/texts';
import type { Operation, Review } from '../components/action';
import { whole } from '../components/format';
import { refresh } from './entries';
import { Import } from './import';
import { type ImportPlan, type LookUp, planToKeep, planToOverwrite } from './import-plan';
import { guardWith, indexWarning } from './index-review';
import { pairsIn } from './key-file';
import { requireNoLeased } from './protected-keys';
import { txnSender } from './txn-sender';

interface Choices {
  readonly keepsExisting: boolean;
  readonly forcesLeased: boolean;
}

export async function reviewOf(
  file: Uint8Array,
  { keepsExisting, forcesLeased }: Choices,
  running: Operation,
): Promise<Review> {
  const reader = new PairReader();
  const pairs = pairsIn(file, reader);
  if (pairs.length === 0) throw new Error(t('The file has no keys.'));
  if (reader.lacksValues)
    throw new Error(t('The file has no values. To store empty values, use "quoratectl import --allow-empty-values".'));
  let read = 0;
  const readKeys: LookUp = (keys) => {
    running.setProgress(`${whole(read)} / ${whole(pairs.length)}`);
    read += keys.length;
    return runSteps(lookUp(keys), txnSender(running.stopped));
  };
  const plan = keepsExisting ? planToKeep(pairs) : await planToOverwrite(pairs, readKeys);
  requireNoLeased(
    plan.puts.flatMap(({ key, losesLease }) => (losesLease ? [key] : [])),
    forcesLeased,
  );
  const review = describe(plan, reader.isCutShort);
  const changes = plan.puts.map(({ key, value }) => ({ key, put: { value } }));
  const gateway: Pick<Caller, 'call'> = { call: (method, request) => callGateway(method, request) };
  const caller = guardWith({
    txn: (txn) => gateway.call(kvService.txn, txn),
    covering: (request) => gateway.call(indexesService.covering, request),
  }).around(gateway);
  return {
    ...review,
    text: review.text + (await indexWarning(changes, running.stopped)),
    run: (job) => new Import(plan, caller, job).run().finally(refresh),
  };
}

/** Lists the most harmful writes first. */
function describe({ puts, leased, omitted, keepsExisting }: ImportPlan, isCutShort: boolean): Omit<Review, 'run'> {
  const created = puts.filter(({ revision }) => revision === 0);
  const detached = puts.filter(({ losesLease }) => losesLease);
  const replaced = puts.filter(({ revision, losesLease }) => revision !== 0 && !losesLease);
  const overwritten = puts.length - created.length;
  const sentences = [
    t(keepsExisting ? 'Keys to create, unless they exist: {n}.' : 'Keys to create: {n}.', { n: whole(created.length) }),
    overwritten === 0 ? t('Nothing is overwritten.') : t('Keys to overwrite: {n}.', { n: whole(overwritten) }),
  ];
  const emptied = puts.filter(({ revision, value }) => revision !== 0 && value.length === 0).length;
  if (emptied > 0) sentences.push(t('Keys that get an empty value: {n}.', { n: whole(emptied) }));
  if (isCutShort) sentences.push(t('The file has only the first keys of its range.'));
  if (detached.length > 0)
    sentences.push(t('Keys that lose their lease, and no longer expire: {n}.', { n: whole(detached.length) }));
  if (leased > 0) sentences.push(t('Keys to skip, because they had a lease: {n}.', { n: whole(leased) }));
  if (omitted > 0)
    sentences.push(t('Keys to skip, because they belong to a lock or an index: {n}.', { n: whole(omitted) }));
  return {
    text: sentences.join(' '),
    items: [
      ...detached.map(({ key }) => t('overwrites {key}, and removes its lease', { key: shownKey(key) })),
      ...replaced.map(({ key }) => t('overwrites {key}', { key: shownKey(key) })),
      ...created.map(({ key }) => shownKey(key)),
    ],
    label: overwritten > 0 ? t('Overwrite') : t('Import'),
    isDanger: overwritten > 0,
  };
}
