/** The search field of the key browser: by prefix, substring or regular expression. */
import { useEffect, useState } from 'preact/hooks';
import { ownMember } from '../api/cluster';
import { t } from '../app/texts';
import { whole } from '../components/format';
import { shown } from './entries';
import { isSearch, keyFilter, type Mode, updateFilter } from './filter';

/** A search scans all keys, so wait for a pause in typing. */
const debounceMs = 200;

const modes = (): readonly (readonly [Mode, string])[] => [
  ['contains', t('contains')],
  ['begins', t('prefix')],
  ['matches', t('regex')],
];

export function Search() {
  const { mode, text } = keyFilter.value;
  const [typed, setTyped] = useState(text);
  // The command palette can also change the search text.
  useEffect(() => setTyped(text), [text]);
  useEffect(() => {
    if (typed === keyFilter.value.text) return;
    const timer = setTimeout(() => updateFilter({ text: typed }), debounceMs);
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
          <button key={each} type="button" aria-pressed={mode === each} onClick={() => updateFilter({ mode: each })}>
            {name}
          </button>
        ))}
      </div>
      <span class="quiet grow found" role="status">
        {found()}
      </span>
    </>
  );
}

function found(): string {
  const folder = shown();
  if (folder === undefined) return '';
  if (!isSearch(keyFilter.value)) return folder.keys === undefined ? '' : t('{n} keys', { n: whole(folder.keys) });
  const n = whole(folder.entries.length);
  return folder.next === undefined
    ? t('{n} of {all} keys', { n, all: whole(ownMember.value?.view?.keys ?? 0) })
    : t('first {n} keys', { n });
}
