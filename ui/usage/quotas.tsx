/** Shows what the fullest tenants use of their limits. */
import { visibleText } from '../../src/base/text/visible-text';
import type { LimitName, QuotaRow } from '../../src/diagnosis/quotas';
import { t } from '../app/texts';
import { size, whole } from '../components/format';
import { CutShort } from '../components/list-notes';

const barWidth = 240;
const rowsMax = 20;

export function Quotas({ rows }: { rows: readonly QuotaRow[] }) {
  if (rows.length === 0) return null;
  const limits: Record<LimitName, readonly [label: string, format: (amount: number) => string]> = {
    liveBytes: [t('Live data'), size],
    keys: [t('Keys'), whole],
    bytesPerSecond: [t('Written/s'), size],
    requestsPerSecond: [t('Requests/s'), whole],
    leases: [t('Leases'), whole],
    watches: [t('Watchers'), whole],
  };
  return (
    <section>
      <header>
        <h2>{t('Quotas')}</h2>
      </header>
      <div class="scroll">
        <table class="sheet">
          <thead>
            <tr>
              {[t('Prefix or user'), t('Limit'), t('Usage'), t('Share of the limit')].map((head) => (
                <th key={head} scope="col">
                  {head}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.slice(0, rowsMax).map(({ tenant, rule, limit, used, max, warnOnly }) => {
              const [label, format] = limits[limit];
              return (
                <tr key={`${rule} ${limit} ${max} ${tenant}`}>
                  <td>{visibleText(tenant) || '""'}</td>
                  <td>
                    {label} {warnOnly && <span class="quiet">{t('(warns only)')}</span>}
                  </td>
                  <td>
                    {format(used)} / {format(max)}
                  </td>
                  <td>
                    <div class="waits">
                      <svg width={barWidth} height="10" aria-hidden="true">
                        <rect width={barWidth * Math.min(1, used / max)} height="10" />
                      </svg>
                      <span>{whole((100 * used) / max)}%</span>
                    </div>
                  </td>
                </tr>
              );
            })}
          </tbody>
        </table>
      </div>
      <CutShort shown={rowsMax} all={rows.length} mayHaveMore />
    </section>
  );
}
