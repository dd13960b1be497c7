/** The keys page: the tree, the open key and its history. */
import { signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { shownKey, typedKey } from '../api/bytes';
import { canChange, isReadOnly } from '../api/can-change';
import { navigate, replaceRoute, route } from '../app/route';
import { t } from '../app/texts';
import { showConfirmation } from '../components/confirmation';
import { hasQuorum } from '../live/facts';
import { deleteFolderDialog } from './delete-folder';
import { draftOf, newKeyDraft } from './drafts';
import { Editor } from './editor';
import { refresh, reveal } from './entries';
import { exportDialog } from './export-dialog';
import { keyFilter } from './filter';
import { History } from './history';
import { importDialog } from './import-dialog';
import { openAt, openKey, showNewest } from './open-key';
import { relocateDialog } from './relocate-dialog';
import { RevisionSlider } from './revision-slider';
import { Search } from './search';
import { Tree } from './tree';
import { newKeyOption, UnsavedLinks } from './unsaved';
import { Value } from './value';

/** The folder that was selected after the key `path`, which stays open. */
const selection = signal<{ readonly path: string; readonly folder?: string } | undefined>(undefined);

/** On a phone, the value lies below the tree. */
function showValue(): void {
  const [tree, value] = [document.querySelector('.left'), document.querySelector<HTMLElement>('.value')];
  if (tree && value && value.getBoundingClientRect().top > tree.getBoundingClientRect().top) value.scrollIntoView();
}

export function Keys() {
  const { param: path, option } = route.value;
  const { revision } = keyFilter.value;
  const isNew = option === newKeyOption && (canChange.value || draftOf(newKeyDraft) !== undefined);
  const chosenFolder = selection.value?.path === path ? selection.value.folder : undefined;
  useEffect(() => {
    if (selection.value?.path === path) return;
    selection.value = { path };
    if (path !== '') reveal(typedKey(path));
  }, [path]);
  useEffect(() => {
    if (path !== '' || isNew) showValue();
  }, [path, isNew]);
  useEffect(() => {
    if (path !== '') void openAt(typedKey(path), revision);
  }, [path, revision]);
  const folder = chosenFolder ?? path.replace(/[^/]*$/, '');
  const opened = path === '' ? undefined : openKey.value;
  return (
    <div class="keys" data-past={revision !== 0}>
      <header>
        <h1>{t('Keys')}</h1>
        <Search />
        {isReadOnly.value && <span class="quiet">{t('Read-only. To edit keys, start the member with --ui=on.')}</span>}
        {!hasQuorum.value && <span class="old">▲ {t('No quorum: data may be stale')}</span>}
        <div class="acts">
          <button type="button" class="plain" onClick={() => showConfirmation(exportDialog(folder, revision))}>
            {t('Export…')}
          </button>
          {canChange.value && hasQuorum.value && revision === 0 && (
            <>
              <button type="button" class="plain" onClick={() => showConfirmation(importDialog())}>
                {t('Import…')}
              </button>
              <button
                type="button"
                class="plain"
                onClick={() => showConfirmation(relocateDialog(chosenFolder ?? path, chosenFolder !== undefined))}
              >
                {t('Copy or rename…')}
              </button>
              <button
                type="button"
                class="plain"
                onClick={() => showConfirmation(deleteFolderDialog(chosenFolder ?? ''))}
              >
                {t('Delete folder…')}
              </button>
              <button type="button" onClick={() => navigate('keys', path, newKeyOption)}>
                {t('New key…')}
              </button>
            </>
          )}
        </div>
        <UnsavedLinks path={path} isNew={isNew} />
      </header>
      <RevisionSlider versions={opened?.versions ?? []} />
      <div class="three">
        <Tree
          chosen={chosenFolder ?? path}
          onChoose={({ key, keys }) => {
            selection.value = keys === undefined ? { path } : { path, folder: key };
            if (keys !== undefined) return;
            navigate('keys', key);
            if (key === path) showValue();
          }}
        />
        {isNew ? (
          <section class="value new">
            <Editor
              version={undefined}
              folder={folder}
              onClose={() => replaceRoute('keys', path)}
              onSaved={(key) => {
                void refresh();
                // The user may have gone elsewhere during a slow save.
                if (route.value.option !== newKeyOption) return;
                replaceRoute('keys', shownKey(key));
                void showNewest();
              }}
            />
          </section>
        ) : opened === undefined ? (
          <NoSelection />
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

function NoSelection() {
  return (
    <section class="value">
      <div class="empty">
        <h2>{t('No key selected')}</h2>
        <p class="quiet">{t('Select a key to see its value and history.')}</p>
      </div>
    </section>
  );
}
