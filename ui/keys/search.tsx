/** The search field of the key browser: by prefix, substring or regular expression. */
import { computed, effect, signal } from '@preact/signals';
import { ownMember } from '../api/cluster';
import { t } from '../app/texts';
import { whole } from '../components/format';
import { TextInput } from '../components/text-input';
import { shown } from './entries';
import { isSearch, keyFilter, type Mode, updateFilter } from './filter';

/** A search scans all keys, so wait for a pause in typing. */
const debounceMs = 200;

const modes = (): readonly (readonly [Mode, string])[] => [
  ['contains', t('contains')],
  ['begins', t('prefix')],
  ['matches', t('regex')],
];

const typed = signal('');
const applied = computed(() => keyFilter.value.text);
// The command palette can also change the search text.
effect(() => {
  typed.value = applied.value;
});
effect(() => {
  const text = typed.value;
  if (text === applied.peek()) return;
  const timer = setTimeout(() => updateFilter({ text }), debounceMs);
  return () => clearTimeout(timer);
});

export function Search() {
  const { mode } = keyFilter.value;
  return (
    <>
      <TextInput
        type="search"
        placeholder={mode === 'matches' ? '^app/.*-\\d+$' : t('Part of a key')}
        aria-label={t('Search keys')}
        spellcheck={false}
        text={typed}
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
