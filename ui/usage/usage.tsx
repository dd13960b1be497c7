/** The usage page: load by client, quotas, and database size by prefix. */

import { visibleText } from '../../src/base/text/visible-text';
import { clusterQuotasOf, type QuotaReport } from '../../src/diagnosis/quotas';
import { clusterUsageOf, type Rates, type UsageReport } from '../../src/diagnosis/usage';
import { cluster } from '../api/cluster';
import { useMemberReports } from '../api/member-reports';
import { t } from '../app/texts';
import { rate, size, whole } from '../components/format';
import { CutShort, Refusal } from '../components/list-notes';
import { Connections } from './connections';
import { busierClient, percentOfCore } from './order';
import { Quotas } from './quotas';
import { SizesByPrefix } from './sizes';

type Column = readonly [head: string, cell: (rates: Rates) => string];
const rowsMax = 10;

export function Usage() {
  const { members = [], refusal } = useMemberReports<UsageReport>('usage');
  const { clients, prefixes, uncounted } = clusterUsageOf(members);
  const hasQuotas = cluster.value?.members.some(({ view }) => view?.vitals?.quotasChecksum !== undefined);
  const requests: Column[] = [
    [t('Requests/s'), (rates) => rate(rates.requests)],
    [t('Received/s'), (rates) => size(Math.round(rates.receivedBytes))],
  ];
  const ofClients: Column[] = [
    [t('Client'), ({ name }) => visibleText(name)],
    ...requests,
    [t('Sent/s'), (rates) => size(Math.round(rates.sentBytes))],
    [t('Share of a core'), (rates) => `${percentOfCore(rates)}%`],
    [t('Watchers'), (rates) => whole(rates.watchers)],
    [t('Delayed/s'), (rates) => rate(rates.delayed)],
    [t('Refused/s'), (rates) => rate(rates.refused)],
  ];
  return (
    <div class="page usage">
      <header>
        <h1>{t('Usage')}</h1>
        <span class="quiet">{t('The busiest clients and prefixes of the last ten seconds')}</span>
      </header>
      <Refusal reason={refusal} />
      {uncounted.length > 0 && (
        <p class="quiet">
          {t('Not included: clients connected to {names}.', { names: visibleText(uncounted.join(', ')) })}
        </p>
      )}
      {refusal === '' && members.length > 0 && clients.length === 0 && <p class="quiet">{t('No client is active.')}</p>}
      <RateTable rows={clients.toSorted(busierClient)} columns={ofClients} />
      <RateTable rows={prefixes} columns={[[t('Prefix'), ({ name }) => name || t('(no folder)')], ...requests]} />
      {refusal === '' && <Connections />}
      {hasQuotas && refusal === '' && <ClusterQuotas />}
      <SizesByPrefix showsQuotas={refusal !== ''} />
    </div>
  );
}

function ClusterQuotas() {
  const { members = [] } = useMemberReports<QuotaReport>('quotas');
  return <Quotas rows={clusterQuotasOf(members.flatMap(({ told }) => told ?? []))} />;
}

function RateTable({ rows, columns }: { rows: readonly Rates[]; columns: readonly Column[] }) {
  if (rows.length === 0) return null;
  return (
    <div class="scroll">
      <table class="sheet">
        <thead>
          <tr>
            {columns.map(([head]) => (
              <th key={head} scope="col">
                {head}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, rowsMax).map((rates) => (
            <tr key={rates.name}>
              {columns.map(([head, cell]) => (
                <td key={head}>{cell(rates)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      <CutShort shown={rowsMax} all={rows.length} mayHaveMore />
    </div>
  );
}
