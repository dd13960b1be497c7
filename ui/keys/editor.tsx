/**
 * Edits a value or creates a key. A save succeeds only if the key is still at the revision that was read. On a
 * conflict, the changes are merged if possible, and otherwise the user decides. Typed text is never lost.
 */
import { useState } from 'preact/hooks';
import { shellCommand } from '../../src/base/text/shell-word';
import { bytesOf, shownKey, textOf, typedKey } from '../api/bytes';
import { cluster } from '../api/cluster';
import { takeFocus } from '../app/focus';
import { t } from '../app/texts';
import { Command } from '../components/command';
import { whole } from '../components/format';
import { useSubmission } from '../components/submission';
import { drafts, newKeyDraft } from './drafts';
import { compact, faultOf, isJson, prettyPrint } from './json';
import { isHidden } from './kubernetes';
import { mergeLines } from './line-merge';
import { type Merge, merged } from './merge';
import { MergeNotice } from './merge-notice';
import { RevealButton } from './object';
import { put, type Version } from './store';
import { ValueText } from './value-text';

export interface EditorProps {
  /** Undefined for a new key. */
  readonly version: Version | undefined;
  /** The initial prefix of a new key. */
  readonly folder?: string;
  readonly onSaved: (key: Uint8Array) => void | Promise<void>;
  readonly onClose: () => void;
}

/** The editor's initial text, with JSON pretty-printed and line endings normalized as in a text area. */
const editable = (value: Uint8Array): string => {
  const text = textOf(value) ?? '';
  return isJson(text) ? prettyPrint(text) : text.replace(/\r\n?/g, '\n');
};

export function Editor({ version: newest, folder = '', onSaved, onClose }: EditorProps) {
  const id = newest === undefined ? newKeyDraft : shownKey(newest.key);
  const [begun] = useState(drafts.get(id));
  const [version, setVersion] = useState(begun?.version ?? newest);
  const [name, setName] = useState(folder);
  const [text, setText] = useState(begun?.text ?? (version === undefined ? '' : editable(version.value)));
  const write = (typed: string, over = version) => {
    setText(typed);
    // A draft of a new key must not reopen as an edit of the key that it once collided with.
    drafts.set(id, { text: typed, version: newest && over });
  };
  const close = () => {
    drafts.delete(id);
    onClose();
  };
  /** The version that someone else saved meanwhile. The next save overwrites it. */
  const [theirs, setTheirs] = useState<Version | undefined>(undefined);
  const [isGone, setIsGone] = useState(false);
  /** The merge of both changes. It is discarded when the user types again. */
  const [merge, setMerge] = useState<(Merge & { readonly typed: string }) | undefined>(undefined);
  /** The user's text from before they switched to the other version. */
  const [earlier, setEarlier] = useState<string | undefined>(undefined);
  const wasJson = version !== undefined && isJson(textOf(version.value) ?? '');
  const fault = wasJson || /^\s*[{[]/.test(text) ? faultOf(text) : undefined;
  const isFull = cluster.value?.alarms.some(({ alarm }) => alarm === 'NOSPACE') === true;
  const isBlocked = isFull || (fault !== undefined && wasJson);
  const over = isGone ? 0 : ((theirs ?? version)?.revision ?? 0);

  const { refusal, isSending, submit } = useSubmission(async () => {
    if (isBlocked) return;
    const key = version?.key ?? typedKey(name);
    const done = await put(key, bytesOf(asBefore(text, version)), over);
    if (done.ok) {
      drafts.delete(id);
      return onSaved(key);
    }
    setTheirs(done.theirs);
    setIsGone(done.theirs === undefined);
    const found = version && done.theirs && mergeOf(version, text, done.theirs);
    if (found === undefined) return setMerge(undefined);
    // The text is now based on their version.
    setVersion(done.theirs);
    setMerge({ ...found, typed: text });
    write(found.text(new Set()), done.theirs);
  });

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
            onInput={(event) => {
              setName(event.currentTarget.value);
              // The conflict applied to the previous key name.
              setTheirs(undefined);
              setIsGone(false);
            }}
          />
        </label>
      )}
      {merge !== undefined && (
        <MergeNotice
          key={theirs?.revision}
          merge={merge}
          revision={theirs?.revision ?? 0}
          onText={(joint) => write(joint)}
          onUndo={() => {
            write(merge.typed);
            setMerge(undefined);
          }}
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
            onClick={() => {
              setEarlier(text);
              setVersion(theirs);
              write(editable(theirs.value), theirs);
            }}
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
      {hasMixedLineEnds(version) && (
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
        onInput={(event) => {
          write(event.currentTarget.value);
          setMerge(undefined);
        }}
        onKeyDown={(event) => {
          if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) event.currentTarget.form?.requestSubmit();
        }}
      />
      <div class="under">
        <Command text={putCommand(version === undefined ? name : shownKey(version.key), over)} />
        <span class="quiet">{t('overwrites unconditionally')}</span>
      </div>
      <div class="under">
        <span class={fault === undefined ? 'quiet grow' : 'bad grow'} role="status">
          {isFull
            ? t('Cannot save: the database is out of space.')
            : refusal || (fault === undefined ? savedHow(over) : `${t('Invalid JSON:')} ${fault}`)}
        </span>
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

/** Merges both changes. Returns undefined if they cannot be merged. */
function mergeOf(base: Version, mine: string, theirs: Version): Merge | undefined {
  if (textOf(theirs.value) === undefined) return undefined;
  const before = editable(base.value);
  return (isJson(before) ? merged : mergeLines)(before, mine, editable(theirs.value));
}

const storedText = (version: Version | undefined): string => (version && textOf(version.value)) ?? '';

function hasMixedLineEnds(version: Version | undefined): boolean {
  const text = storedText(version);
  return text.includes('\r') && /[\r\n]/.test(text.replaceAll('\r\n', ''));
}

/** Restores the value's original formatting: single-line JSON and line endings. */
function asBefore(text: string, version: Version | undefined): string {
  const before = storedText(version);
  if (isJson(before) && isJson(text) && compact(before) === before) return compact(text);
  return before.includes('\r\n') && !hasMixedLineEnds(version) ? text.replaceAll('\n', '\r\n') : text;
}

const putCommand = (key: string, over: number): string =>
  `${shellCommand('quoratectl put', { 'ignore-lease': over !== 0 }, typedKey(key))} < value`;

const savedHow = (revision: number): string =>
  revision === 0
    ? t('The key is created only if it does not exist.')
    : t('Saves only if the key is still at revision {n}.', { n: whole(revision) });
