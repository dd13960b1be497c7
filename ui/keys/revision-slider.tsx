/** All revisions that are kept, from the last compaction until now. Drag it, and the page is as of then. */
import { useEffect, useState } from 'preact/hooks';
import { ownMember } from '../api/cluster';
import { t } from '../app/texts';
import { whole } from '../components/format';
import { asked, change } from './filter';
import type { Version } from './store';
import { agoOf } from './value-text';

/** While the hand moves, nothing is read. */
const restMs = 150;

/** `versions` are those of the open key. */
export function Ruler({ versions }: { versions: readonly Version[] }) {
  const view = ownMember.value?.view;
  const newest = view?.revision ?? 1;
  const oldest = Math.max(1, view?.seconds.compacted.at(-1) ?? 1);
  const { revision } = asked.value;
  const [hand, setHand] = useState<number | undefined>(undefined);
  useEffect(() => {
    if (hand === undefined) return;
    const timer = setTimeout(() => {
      change({ revision: hand >= newest ? 0 : hand });
      setHand(undefined);
    }, restMs);
    return () => clearTimeout(timer);
  }, [hand, newest]);
  const at = hand ?? (revision || newest);
  const place = (of: number) => `${(((of - oldest) / Math.max(1, newest - oldest)) * 100).toFixed(2)}%`;
  return (
    <div class="ruler">
      <div>
        <b>{t('As of')}</b>
        <span class="quiet">{at >= newest ? t('now') : agoOf(at)}</span>
      </div>
      <div class="track">
        <input
          type="range"
          min={oldest}
          max={newest}
          value={at}
          aria-label={t('As of revision')}
          onInput={(event) => setHand(Number(event.currentTarget.value))}
        />
        <svg aria-hidden="true">
          <line class="base" x1="0" x2="100%" y1="16" y2="16" />
          <rect class="past" x="0" y="13" width={place(at)} height="6" />
          {versions
            .filter((each) => each.revision >= oldest)
            .map((each) => (
              <line
                key={each.revision}
                class="own"
                x1={place(each.revision)}
                x2={place(each.revision)}
                y1="1"
                y2="16"
              />
            ))}
        </svg>
        <div class="times">
          <span>{oldest === 1 ? t('the first revision') : t('{n}, the oldest kept', { n: whole(oldest) })}</span>
          <span>{versions.length > 0 && t('the tall lines are this key')}</span>
          <span>{t('now')}</span>
        </div>
      </div>
      {revision === 0 ? (
        <span class="quiet">
          {t('revision')} <b>{whole(at)}</b>
        </span>
      ) : (
        <span>
          {t('revision')} <b>{whole(at)}</b>{' '}
          <button type="button" class="main" onClick={() => change({ revision: 0 })}>
            {t('Back to now')}
          </button>
        </span>
      )}
    </div>
  );
}
