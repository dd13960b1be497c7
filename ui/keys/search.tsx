/** What the tree shows: a text, and whether keys begin with it, contain it, or match it as a pattern. */
import { useEffect, useState } from 'preact/hooks';
import { ownMember } from '../api/cluster';
import { t } from '../app/texts';
import { whole } from '../components/format';
import { asked, change, isSearch, type Mode } from './filter';
import { shown } from './entries';

/** A search looks at all keys, so it waits until the word is there. */
const restMs = 200;

const modes = (): readonly (readonly [Mode, string])[] => [
  ['contains', t('contains')],
  ['begins', t('begins')],
  ['matches', t('pattern')],
];

export function Search() {
  const { mode, text } = asked.value;
  const [typed, setTyped] = useState(text);
  // Somebody may have searched elsewhere, with `Ctrl K`.
  useEffect(() => setTyped(text), [text]);
  useEffect(() => {
    if (typed === asked.value.text) return;
    const timer = setTimeout(() => change({ text: typed }), restMs);
    return () => clearTimeout(timer);
  }, [typed]);
  return (
    <>
      <input
        type="search"
        placeholder={mode === 'matches' ? '^app/.*-\\d+$' : t('Part of a key')}
        aria-label={t('Search keys')}
        spellcheck={false}
        value={typed}
        onInput={(event) => setTyped(event.currentTarget.value)}
      />
      <div class="pair">
        {modes().map(([each, name]) => (
          <button key={each} type="button" aria-pressed={mode === each} onClick={() => change({ mode: each })}>
            {name}
          </button>
        ))}
      </div>
      <span class="quiet grow" role="status">
        {found()}
      </span>
    </>
  );
}

function found(): string {
  const folder = shown();
  if (folder === undefined) return '';
  if (!isSearch(asked.value)) return folder.keys === undefined ? '' : t('{n} keys', { n: whole(folder.keys) });
  const n = whole(folder.entries.length);
  return folder.next === undefined
    ? t('{n} of {all} keys', { n, all: whole(ownMember.value?.view?.keys ?? 0) })
    : t('the first {n} keys', { n });
}
