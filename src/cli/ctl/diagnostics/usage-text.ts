/** The busiest clients and prefixes and the fullest tenants, as `top` and `doctor` print them. */
import { printBytes } from '../../../base/text/go-text.js';
import { alignLeft, ellipsize } from '../../../base/text/text-width.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { clusterQuotasOf, type QuotaReport, quotaText } from '../../../diagnosis/quotas.js';
import { thresholds } from '../../../diagnosis/thresholds.js';
import { type ClusterUsage, clusterUsageOf, heavyClients, type Rates } from '../../../diagnosis/usage.js';
import type { DiskUsage, MemberReports } from '../../../http/ui-api/views.js';
import { goErrorText } from '../failure.js';
import type { QuorateApi } from '../quorate-api.js';
import type { Line } from './frame.js';

const rowsMax = 5;

/** Fetches the usage statistics, or returns the reason why they are unavailable. */
export const readUsage = (api: QuorateApi, timeoutMs: number): Promise<ClusterUsage | string> =>
  api
    .fetch('GET', '/quorate/usage', timeoutMs)
    .then((reply) => clusterUsageOf(Object(reply).members))
    .catch((cause: unknown) =>
      /permission denied|user name is empty/.test(goErrorText(cause))
        ? 'this requires the root role'
        : goErrorText(cause),
    );

const count = (value: number): string => (value > 0 && value < 10 ? value.toFixed(1) : String(Math.round(value)));
const size = (bytes: number): string => printBytes(Math.round(bytes));
const cpuPercent = ({ workMs }: Rates): string => `${Math.round(workMs / 10)}%`;

export function usageLines(usage: ClusterUsage | string): Line[] {
  if (typeof usage === 'string') return [{ text: '' }, { text: `Clients are not shown: ${usage}` }];
  const { clients, prefixes, uncounted } = usage;
  return [
    ...tableOf(['CLIENT', 'REQ/S', 'IN/S', 'OUT/S', 'WORK', 'WATCHES', 'REFUSED/S'], clients, (rates) => [
      ...[count(rates.requests), size(rates.receivedBytes), size(rates.sentBytes)],
      ...[cpuPercent(rates), String(rates.watchers), count(rates.refused)],
    ]),
    ...tableOf(['PREFIX', 'REQ/S', 'IN/S'], prefixes, ({ requests, receivedBytes }) => [
      count(requests),
      size(receivedBytes),
    ]),
    ...(uncounted.length > 0 ? [{ text: `Not included: clients connected to ${uncounted.join(', ')}.` }] : []),
  ];
}

function tableOf(headers: readonly string[], rows: readonly Rates[], cellsOf: (rates: Rates) => string[]): Line[] {
  const nameWidth = 32;
  const line = ([name = '', ...cells]: readonly string[]) =>
    [
      alignLeft(ellipsize(visibleText(name), nameWidth), nameWidth),
      ...cells.map((cell, i) => cell.padStart(Math.max(6, headers[i + 1]?.length ?? 0))),
    ].join(' ');
  const lines = rows
    .slice(0, rowsMax)
    .map((rates) => ({ text: line([rates.name || '(no folder)', ...cellsOf(rates)]) }));
  return lines.length === 0 ? [] : [{ text: '' }, { text: line(headers), color: 'bold' }, ...lines];
}

export function heavyClientLines(usage: ClusterUsage | string, topCommand: string): string[] {
  return (typeof usage === 'string' ? [] : heavyClients(usage)).slice(0, 3).map((rates) => {
    const rejected = rates.refused > 0 ? `, of which ${count(rates.refused)} are refused,` : '';
    const load = `sends ${count(rates.requests)} requests a second${rejected} and uses ${cpuPercent(rates)} of a core`;
    return `Busy client: ${visibleText(rates.name)} ${load}. See ${topCommand}\n`;
  });
}

export function watcherLines(usage: ClusterUsage | string): string[] {
  return (typeof usage === 'string' ? [] : usage.clients)
    .filter(({ watchers }) => watchers > 0)
    .sort((a, b) => b.watchers - a.watchers)
    .slice(0, 3)
    .map(({ name, watchers }) => `Watches of ${visibleText(name)}: ${watchers}\n`);
}

/** Lists the tenants closest to their quotas, if visible to the caller. Root also sees errors in the quotas file. */
export async function quotaLines(api: QuorateApi, timeoutMs: number): Promise<string[]> {
  const reply = await api.fetch('GET', '/quorate/quotas', timeoutMs).catch(() => undefined);
  const { members = [] }: Partial<MemberReports<QuotaReport>> = Object(reply);
  const errors = members.flatMap(({ name, told }) =>
    told?.[0]?.fault ? `Quotas file of ${name}: ${told[0].fault}` : [],
  );
  const own = reply === undefined && (await api.fetch('GET', '/quorate/du?limit=20', timeoutMs).catch(() => undefined));
  const { quotas: rows = clusterQuotasOf(members.flatMap(({ told }) => told ?? [])) }: Partial<DiskUsage> = Object(own);
  const shown = rows.filter(({ used, max }, at) => at < 3 || (at < 20 && used / max >= thresholds.tenantShare));
  return [...errors, ...shown.map((row) => `Quota: ${quotaText(row)}`)].map((line) => `${visibleText(line)}\n`);
}
