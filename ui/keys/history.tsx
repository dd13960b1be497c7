/** Lists the open key's uncompacted versions, newest first. */

import { writeText } from '../api/writes';
import { t } from '../app/texts';
import { whole } from '../components/format';
import { summary } from './changes';
import { type OpenKey, readOlder, shownPast } from './open-key';
import { timeAgoOf } from './value-text';

export function History({ opened: { versions, end, refusal } }: { opened: OpenKey }) {
  const [now] = versions;
  const chosen = (shownPast.value?.[0] ?? now)?.revision;
  const oldest = versions.at(-1);
  // A summary needs the previous version, so hold back the oldest one while more may be loaded.
  const described = end === 'more' || end === 'reading' ? versions.slice(0, -1) : versions;
  return (
    <section class="history" aria-label={t('History')}>
      <h2>{t('History')}</h2>
      <ol>
        {described.map((version, at) => (
          <li key={version.revision}>
            <button
              type="button"
              aria-pressed={version.revision === chosen}
              onClick={() => {
                shownPast.value = at === 0 ? undefined : versions.slice(at);
              }}
            >
              <code>{summary(version, versions[at + 1])}</code>
              <span>{timeAgoOf(version.revision)}</span>
              <small>{writeText(version.revision)}</small>
              <small>{t('revision {n}', { n: whole(version.revision) })}</small>
            </button>
          </li>
        ))}
      </ol>
      {refusal !== '' && <p class="bad">{refusal}</p>}
      {end === 'more' && (
        <button type="button" class="plain" onClick={() => void readOlder()}>
          {t('Older versions')}
        </button>
      )}
      {end === 'all' && oldest !== undefined && oldest.version > 1 && (
        <p class="quiet">{t('Older versions removed by compaction: {n}.', { n: whole(oldest.version - 1) })}</p>
      )}
    </section>
  );
}
