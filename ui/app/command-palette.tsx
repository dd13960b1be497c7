/** The command palette (`Ctrl K`) and the list of shortcuts (`?`). */
import { signal } from '@preact/signals';
import { useState } from 'preact/hooks';
import { Dialog } from '../components/dialog';
import { updateFilter } from '../keys/filter';
import { pages } from './pages';
import { areShortcutsOn, changeTheme, toggleShortcuts } from './preferences';
import { returnTo } from './route';
import { t } from './texts';

export const overlay = signal<'find' | 'shortcuts' | undefined>(undefined);
const close = () => {
  overlay.value = undefined;
};

export function Overlay() {
  if (overlay.value === 'find') return <CommandPalette />;
  return overlay.value === 'shortcuts' ? <Shortcuts /> : null;
}

interface PaletteItem {
  readonly name: string;
  readonly about: string;
  run(): void;
}

function itemsFor(text: string): readonly PaletteItem[] {
  const wanted = text.toLowerCase();
  const actions: readonly PaletteItem[] = [
    ...pages.map(({ id, letter, name }) => ({ name: name(), about: `g ${letter}`, run: () => returnTo(id) })),
    { name: t('Toggle theme'), about: 'Shift D', run: changeTheme },
  ];
  const matching = actions.filter(({ name }) => name.toLowerCase().includes(wanted));
  if (text === '') return matching;
  const search = () => {
    updateFilter({ mode: 'begins', text });
    returnTo('keys');
  };
  return [...matching, { name: text, about: t('keys with this prefix'), run: search }];
}

function CommandPalette() {
  const [text, setText] = useState('');
  const [at, setAt] = useState(0);
  const found = itemsFor(text);
  const choose = (one: PaletteItem | undefined) => {
    close();
    one?.run();
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step !== undefined) setAt((at + step + found.length) % Math.max(1, found.length));
    else if (event.key === 'Enter') choose(found[at]);
    else return;
    event.preventDefault();
  };
  return (
    <Dialog name={t('Find')} kind="palette" onClose={close}>
      <input
        type="text"
        role="combobox"
        aria-expanded="true"
        aria-controls="found"
        aria-activedescendant={`found-${at}`}
        aria-label={t('Page, action or key prefix')}
        placeholder={t('Page, action or key prefix')}
        value={text}
        onInput={(event) => {
          setText(event.currentTarget.value);
          setAt(0);
        }}
        onKeyDown={onKeyDown}
      />
      <div id="found" role="listbox" tabIndex={-1}>
        {found.map((one, index) => (
          <button
            type="button"
            tabIndex={-1}
            role="option"
            id={`found-${index}`}
            key={`${one.about}${one.name}`}
            aria-selected={index === at}
            onClick={() => choose(one)}
          >
            <span class="cut">{one.name}</span>
            <small>{one.about}</small>
          </button>
        ))}
      </div>
    </Dialog>
  );
}

function Shortcuts() {
  const list: readonly (readonly [string, string])[] = [
    ['Ctrl K', t('Find')],
    ...pages.map(({ letter, name }) => [`g ${letter}`, name()] as const),
    ['/', t('Search this page')],
    ['Shift D', t('Toggle theme')],
    ['Esc', t('Close')],
  ];
  return (
    <Dialog name={t('Shortcuts')} onClose={close}>
      <div class="inside">
        <h2>{t('Shortcuts')}</h2>
        <dl class="shortcuts">
          {list.map(([key, about]) => (
            <div key={key}>
              <dt>
                <kbd>{key}</kbd>
              </dt>
              <dd>{about}</dd>
            </div>
          ))}
        </dl>
        <label>
          <input
            type="checkbox"
            checked={areShortcutsOn()}
            onChange={(event) => toggleShortcuts(event.currentTarget.checked)}
          />{' '}
          {t('Enable single-key shortcuts')}
        </label>
      </div>
    </Dialog>
  );
}
