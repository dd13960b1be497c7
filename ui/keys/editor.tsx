/**
 * Edits a value or creates a key. A save succeeds only if the key is still at the revision that was read. On a
 * conflict, the changes are merged if possible, and otherwise the user decides. Typed text is never lost.
 */
import type { TargetedInputEvent } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { shellCommand } from '../../src/base/text/shell-word';
import { dropUnsentChanges } from '../api/api';
import { bytesOf, shownKey, textOf, typedKey } from '../api/bytes';
import { cluster } from '../api/cluster';
import { takeFocus } from '../app/focus';
import { t } from '../app/texts';
import { Command } from '../components/command';
import { whole } from '../components/format';
import { useSubmission } from '../components/submission';
import { type Draft, discard, draftOf, drafts, isUnresolved, keepDraft, mergedText, newKeyDraft } from './drafts';
import { faultOf, isJson } from './json';
import { KeyWriter } from './key-writer';
import { isHidden } from './kubernetes';
import { asStored, editable, hasMixedLineEnds } from './layout';
import { MergeNotice } from './merge-notice';
import { RevealButton } from './object';
import type { Version } from './store';
import { afterEdit, beforeRewrite, noTyping } from './typing';
import { ValueText } from './value-text';

export interface EditorProps {
  /** Undefined for a new key. */
  readonly version: Version | undefined;
  /** The initial prefix of a new key. */
  readonly folder?: string;
  readonly onSaved: (key: Uint8Array) => void | Promise<void>;
  readonly onClose: () => void;
}

const storedText = (version: Version | undefined): string => (version && textOf(version.value)) ?? '';

function firstDraft(id: string, newest: Version | undefined, folder: string): Draft {
  const begun = draftOf(id);
  const writer = begun?.writer ?? new KeyWriter();
  if (newest !== undefined)
    return (
      begun ?? { name: id, text: editable(storedText(newest)), typing: noTyping, source: id, version: newest, writer }
    );
  const { name = folder, text = '', typing = noTyping, source, earlier } = begun ?? {};
  // A draft of a new key must not reopen as an edit of the key that it once collided with.
  return { name, text, typing, source, version: undefined, writer, ...(earlier !== undefined && { earlier }) };
}

export function Editor({ version: newest, folder = '', onSaved, onClose }: EditorProps) {
  const id = newest === undefined ? newKeyDraft : shownKey(newest.key);
  const [draft, setDraft] = useState(() => firstDraft(id, newest, folder));
  const latest = useRef(draft);
  const update = (changed: Partial<Draft>) => {
    const { typing, text } = latest.current;
    const rewritten = changed.text !== undefined && { typing: beforeRewrite(typing, text) };
    latest.current = { ...latest.current, ...rewritten, ...changed };
    keepDraft(id, latest.current);
    setDraft(latest.current);
  };
  const selected = useRef(0);
  const onInput = ({ currentTarget, inputType = '' }: TargetedInputEvent<HTMLTextAreaElement>) => {
    const { value: after, selectionEnd: caret } = currentTarget;
    const { typing, text: before } = latest.current;
    // An undo or a drop may bring back stored text.
    const isTyped = !/^history|Drop$/.test(inputType);
    const edit = { before, after, caret, selected: selected.current };
    update({ text: after, merging: undefined, ...(isTyped && { typing: afterEdit(typing, edit) }) });
  };
  const isCanceled = useRef(false);
  const close = () => {
    isCanceled.current = true;
    dropUnsentChanges();
    discard(drafts, id);
    onClose();
  };
  const { name, text, version, writer, merging, earlier, isPlain = false } = draft;
  const isGone = draft.theirs === 'deleted';
  const theirs = draft.theirs === 'deleted' ? undefined : draft.theirs;
  const wasJson = isJson(storedText(version));
  const fault = !isPlain && (wasJson || /^\s*[{[]/.test(text)) ? faultOf(text) : undefined;
  const isFull = cluster.value?.alarms.some(({ alarm }) => alarm === 'NOSPACE') === true;
  const mustChoose = isUnresolved(merging);
  const isBlocked = isFull || mustChoose || (fault !== undefined && wasJson);
  const over = isGone ? 0 : ((theirs ?? version)?.revision ?? 0);

  const { refusal, isSending, submit } = useSubmission(async () => {
    if (isBlocked) return;
    const key = version?.key ?? typedKey(name);
    const value = bytesOf(asStored(text, storedText(version)));
    const done = await writer.put(key, value, over);
    const merger = done.ok ? undefined : await import('./value-merge').catch(() => undefined);
    // The key's draft may belong to another editor by now.
    if (isCanceled.current) return;
    // The user may have typed on while the request was under way, also after leaving the page and returning.
    const { text: typed, typing } = draftOf(id) ?? draft;
    if (done.ok) {
      const before = over === 0 ? undefined : (theirs ?? version);
      const saved = {
        key,
        value,
        revision: done.revision,
        version: (before?.version ?? 0) + 1,
        lease: before?.lease ?? '0',
      };
      const rest = { name: shownKey(key), text: typed, typing, source: shownKey(key), version: saved, writer, isPlain };
      discard(drafts, id);
      // That text, and any that follows before this editor closes, is a change to the saved version.
      if (typed !== text) keepDraft(rest.name, rest);
      if (id === rest.name) {
        latest.current = rest;
        setDraft(rest);
      }
      return onSaved(key);
    }
    latest.current = draftOf(id) ?? latest.current;
    const other = done.theirs && textOf(done.theirs.value);
    const merge = version && other !== undefined ? merger?.mergeOf(storedText(version), typed, other) : undefined;
    if (version === undefined || merge === undefined)
      return update({ theirs: done.theirs ?? 'deleted', merging: undefined });
    const fresh = { merge, typed, base: version, choices: new Map() };
    // The text is now based on their version.
    update({ theirs: done.theirs, version: done.theirs, merging: fresh, text: mergedText(fresh) });
  });

  // What blocks the next save comes before the failure of the last one.
  const problem = [
    isFull && t('Cannot save: the database is out of space.'),
    mustChoose && t('Choose a side for each conflict first.'),
    refusal !== '' && !isBlocked && `${t('The request failed.')} ${refusal}`,
    fault !== undefined && `${t('Invalid JSON:')} ${fault}`,
  ].find((each) => each !== false);

  return (
    <form class="editor" onSubmit={submit}>
      {version === undefined && (
        <label class="name">
          {t('New key')}
          <input
            type="text"
            value={name}
            required
            ref={takeFocus}
            spellcheck={false}
            // A conflict applied to the previous name.
            onInput={(event) => update({ name: event.currentTarget.value, theirs: undefined })}
          />
        </label>
      )}
      {merging !== undefined && (
        <MergeNotice
          merging={merging}
          revision={theirs?.revision ?? 0}
          onChoose={(chosen) => update({ merging: chosen, text: mergedText(chosen) })}
          onUndo={() => update({ merging: undefined, text: merging.typed })}
        />
      )}
      {theirs !== undefined && theirs !== version && (
        <div class="theirs" role="alert">
          <b>
            {version === undefined
              ? t('This key already exists. Your value was not saved.')
              : t('Someone else saved first, so your change was not saved. Their value at revision {n}:', {
                  n: whole(theirs.revision),
                })}
          </b>
          {isHidden(shownKey(theirs.key), theirs.value) ? (
            <RevealButton name={shownKey(theirs.key)} />
          ) : (
            <ValueText value={theirs.value} changes={new Map()} />
          )}
          <button
            type="button"
            hidden={isHidden(shownKey(theirs.key), theirs.value)}
            onClick={() =>
              update({
                earlier: text,
                version: theirs,
                source: shownKey(theirs.key),
                text: editable(storedText(theirs)),
              })
            }
          >
            {t('Edit their value')}
          </button>
        </div>
      )}
      {earlier !== undefined && (
        <div class="theirs">
          <b>{t('Your version:')}</b>
          <ValueText value={bytesOf(earlier)} changes={new Map()} />
        </div>
      )}
      {hasMixedLineEnds(storedText(version)) && (
        <p class="theirs">{t('This value has mixed line endings. Saving converts them all to LF.')}</p>
      )}
      {isGone && (
        <p class="theirs" role="alert">
          {t('Someone else deleted this key. Saving will recreate it.')}
          {version?.lease !== '0' && ` ${t('It had a lease, but will be recreated without one.')}`}
        </p>
      )}
      <textarea
        aria-label={t('Value')}
        aria-invalid={fault !== undefined}
        spellcheck={false}
        ref={newest === undefined ? null : takeFocus}
        value={text}
        // A choice rewrites the text, so the conflicts are resolved before any more is typed.
        readOnly={mustChoose}
        onBeforeInput={({ currentTarget: { selectionStart, selectionEnd } }) => {
          selected.current = selectionEnd - selectionStart;
        }}
        onInput={onInput}
        onKeyDown={(event) => {
          if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) event.currentTarget.form?.requestSubmit();
        }}
      />
      <div class="under">
        <Command text={putCommand(version === undefined ? name : shownKey(version.key), over)} />
        <span class="quiet">{t('overwrites unconditionally')}</span>
      </div>
      <div class="under">
        <span class={problem === undefined ? 'quiet grow' : 'bad grow'} role="status">
          {problem ?? savedHow(over)}
        </span>
        {wasJson && (isPlain || fault !== undefined) && (
          <label>
            <input
              type="checkbox"
              checked={isPlain}
              onChange={(event) => update({ isPlain: event.currentTarget.checked })}
            />{' '}
            {t('Plain text')}
          </label>
        )}
        <button type="button" onClick={close}>
          {t('Cancel')}
        </button>
        <button type="submit" class="main" disabled={isBlocked} aria-disabled={isSending}>
          {theirs === undefined
            ? version === undefined
              ? t('Create key')
              : t('Save')
            : t('Overwrite revision {n}', { n: whole(theirs.revision) })}
        </button>
      </div>
    </form>
  );
}

const putCommand = (key: string, over: number): string =>
  `${shellCommand('quoratectl put', { 'ignore-lease': over !== 0 }, typedKey(key))} < value`;

const savedHow = (revision: number): string =>
  revision === 0
    ? t('The key is created only if it does not exist.')
    : t('Saves only if the key is still at revision {n}.', { n: whole(revision) });
