/** A slider over the retained revisions. Dragging it shows the keys as of that revision. */
import { useEffect, useState } from 'preact/hooks';
import { ownMember } from '../api/cluster';
import { t } from '../app/texts';
import { whole } from '../components/format';
import { keyFilter, updateFilter } from './filter';
import type { Version } from './store';
import { agoOf } from './value-text';

/** Keys are loaded only after the slider has been still for this long. */
const debounceMs = 150;

/** `versions` is the history of the open key. */
export function RevisionSlider({ versions }: { versions: readonly Version[] }) {
  const view = ownMember.value?.view;
  const newest = view?.revision ?? 1;
  const oldest = Math.max(1, view?.seconds.compacted.at(-1) ?? 1);
  const { revision } = keyFilter.value;
  const [dragged, setDragged] = useState<number | undefined>(undefined);
  useEffect(() => {
    if (dragged === undefined) return;
    const timer = setTimeout(() => {
      updateFilter({ revision: dragged >= newest ? 0 : dragged });
      setDragged(undefined);
    }, debounceMs);
    return () => clearTimeout(timer);
  }, [dragged, newest]);
  const at = dragged ?? (revision || newest);
  const offsetOf = (of: number) => `${(((of - oldest) / Math.max(1, newest - oldest)) * 100).toFixed(2)}%`;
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
          onInput={(event) => setDragged(Number(event.currentTarget.value))}
        />
        <svg aria-hidden="true">
          <line class="base" x1="0" x2="100%" y1="16" y2="16" />
          <rect class="past" x="0" y="13" width={offsetOf(at)} height="6" />
          {versions
            .filter((each) => each.revision >= oldest)
            .map((each) => (
              <line
                key={each.revision}
                class="own"
                x1={offsetOf(each.revision)}
                x2={offsetOf(each.revision)}
                y1="1"
                y2="16"
              />
            ))}
        </svg>
        <div class="times">
          <span>{oldest === 1 ? t('first revision') : t('{n}, oldest retained', { n: whole(oldest) })}</span>
          <span>{versions.length > 0 && t('tall marks are changes to this key')}</span>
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
          <button type="button" class="main" onClick={() => updateFilter({ revision: 0 })}>
            {t('Back to now')}
          </button>
        </span>
      )}
    </div>
  );
}
