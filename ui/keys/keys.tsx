/** All keys: the tree, the key that is open, and its history. */
import { useEffect, useState } from 'preact/hooks';
import { shownKey, typedKey } from '../api/bytes';
import { canChange } from '../api/can-change';
import { go, place } from '../app/route';
import { t } from '../app/texts';
import { askFirst } from '../components/confirmation';
import { hasQuorum } from '../live/facts';
import { asked } from './filter';
import { drafts, ofNewKey } from './drafts';
import { Editor } from './editor';
import { refresh, reveal } from './entries';
import { exporting } from './export-dialog';
import { History } from './history';
import { importing } from './import-dialog';
import { openAt, openKey, showNewest } from './open-key';
import { Ruler } from './revision-slider';
import { Search } from './search';
import { Tree } from './tree';
import { Value } from './value';

/** The tree is read again as often as this, but never under somebody's pointer. */
const refreshMs = 4000;

export function Keys() {
  const { about } = place.value;
  const { revision } = asked.value;
  const [isNew, setIsNew] = useState(drafts.has(ofNewKey));
  useEffect(() => {
    if (about !== '') reveal(typedKey(about));
  }, [about]);
  useEffect(() => {
    if (about !== '') void openAt(typedKey(about), revision);
  }, [about, revision]);
  useEffect(() => {
    const timer = setInterval(() => {
      const isAimedAt = document.querySelector('.tree:hover, .tree:focus-visible') !== null;
      if (!document.hidden && !isAimedAt) void refresh();
    }, refreshMs);
    return () => clearInterval(timer);
  }, []);
  const folder = about.replace(/[^/]*$/, '');
  const opened = about === '' ? undefined : openKey.value;
  return (
    <div class="keys" data-past={revision !== 0}>
      <header>
        <h1>{t('Keys')}</h1>
        <Search />
        {!hasQuorum.value && <span class="old">▲ {t('As this member last had them')}</span>}
        <button type="button" class="plain" onClick={() => askFirst(exporting(folder, revision))}>
          {t('Export…')}
        </button>
        {canChange.value && hasQuorum.value && revision === 0 && (
          <>
            <button type="button" class="plain" onClick={() => askFirst(importing())}>
              {t('Import…')}
            </button>
            <button type="button" onClick={() => setIsNew(true)}>
              {t('New key…')}
            </button>
          </>
        )}
      </header>
      <Ruler versions={opened?.versions ?? []} />
      <div class="three">
        <Tree
          chosen={about}
          onChoose={({ key }) => {
            setIsNew(false);
            go('keys', key);
          }}
        />
        {isNew ? (
          <section class="value new">
            <Editor
              version={undefined}
              folder={folder}
              onClose={() => setIsNew(false)}
              onSaved={(key) => {
                setIsNew(false);
                void refresh();
                go('keys', shownKey(key));
                void openAt(key);
              }}
            />
          </section>
        ) : opened === undefined ? (
          <Nothing />
        ) : (
          <>
            <Value
              key={shownKey(opened.key)}
              opened={opened}
              onGone={() => {
                void refresh();
                void showNewest();
              }}
            />
            <History opened={opened} />
          </>
        )}
      </div>
    </div>
  );
}

function Nothing() {
  return (
    <section class="value">
      <div class="empty">
        <h2>{t('No key is open.')}</h2>
        <p class="quiet">{t('Choose one at the left. Its value and its history stand here.')}</p>
      </div>
    </section>
  );
}
