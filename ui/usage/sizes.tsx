/** Shows the largest prefixes as bars of live data and history. Clicking one opens that prefix. */
import { signal } from '@preact/signals';
import type { DiskUsage, Sizes } from '../../src/http/ui-api/views';
import { fetchJson } from '../api/api';
import { fromBase64, percentEncoded } from '../api/bytes';
import { usePolled } from '../api/polled';
import { t } from '../app/texts';
import { size, whole } from '../components/format';
import { Refusal } from '../components/list-notes';
import { Quotas } from './quotas';

const barWidth = 240;

const openedPrefixes = signal<DiskUsage['prefixes']>([]);

/** `showsQuotas` is for a user who may not ask all members, and sees only the quotas of its own prefixes. */
export function SizesByPrefix({ showsQuotas }: { showsQuotas: boolean }) {
  const opened = openedPrefixes.value;
  const current = opened.at(-1);
  const under = percentEncoded(fromBase64(current?.prefixBase64 ?? ''));
  const read = async () => ({ ...(await fetchJson<DiskUsage>(`quorate/du?limit=20&under=${under}`)), under });
  const { data: latest, error } = usePolled(read, under);
  const data = latest?.under === under ? latest : undefined;
  const totalBytes = Math.max(1, (data?.total.liveBytes ?? 0) + (data?.total.historyBytes ?? 0));
  return (
    <section>
      <header>
        <h2>{t('Size by prefix')}</h2>
        {current && <code>{current.prefix}</code>}
        {current && (
          <button type="button" onClick={() => (openedPrefixes.value = opened.slice(0, -1))}>
            {t('Back')}
          </button>
        )}
      </header>
      <Refusal reason={error} />
      <div class="scroll">
        <table class="sheet">
          <thead>
            <tr>
              {[t('Prefix'), t('Keys'), t('Live data'), t('History'), t('Share of total (live data and history)')].map(
                (head) => (
                  <th key={head} scope="col">
                    {head}
                  </th>
                ),
              )}
            </tr>
          </thead>
          <tbody>
            {data?.prefixes.map((row) => (
              <tr key={row.prefixBase64}>
                <td>
                  {/[/:]$/.test(row.prefix) && row.prefix !== current?.prefix ? (
                    <button type="button" class="prefix" onClick={() => (openedPrefixes.value = [...opened, row])}>
                      {row.prefix}
                    </button>
                  ) : (
                    row.prefix
                  )}
                </td>
                <Cells {...row} totalBytes={totalBytes} />
              </tr>
            ))}
            {data && data.others.keys + data.others.oldRevisions > 0 && (
              <tr>
                <td>{t('(others)')}</td>
                <Cells {...data.others} totalBytes={totalBytes} />
              </tr>
            )}
          </tbody>
        </table>
      </div>
      {showsQuotas && <Quotas rows={data?.quotas ?? []} />}
    </section>
  );
}

function Cells({ keys, liveBytes, historyBytes, totalBytes }: Sizes & { totalBytes: number }) {
  const widthOf = (bytes: number) => (barWidth * bytes) / totalBytes;
  return (
    <>
      <td>{whole(keys)}</td>
      <td>{size(liveBytes)}</td>
      <td>{size(historyBytes)}</td>
      <td>
        <div class="waits">
          <svg width={barWidth} height="10" aria-hidden="true">
            <rect width={widthOf(liveBytes)} height="10" />
            <rect class="second" x={widthOf(liveBytes)} width={widthOf(historyBytes)} height="10" />
          </svg>
          <span>{whole((100 * (liveBytes + historyBytes)) / totalBytes)}%</span>
        </div>
      </td>
    </>
  );
}
