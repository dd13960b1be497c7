/** The page that shows key changes as they happen. */
import { signal } from '@preact/signals';
import { useEffect, useLayoutEffect } from 'preact/hooks';
import { equalBytes } from '../../src/base/bytes';
import { shellCommand, shellWord } from '../../src/base/text/shell-word';
import { textOf, typedKey } from '../api/bytes';
import { writeOf, writeText } from '../api/writes';
import { linkTo, replaceRoute, route } from '../app/route';
import { t } from '../app/texts';
import { Command } from '../components/command';
import { clock, rate, whole } from '../components/format';
import { useKeptScroll } from '../components/kept-scroll';
import { CutShort, useClock } from '../components/list-notes';
import { TextInput } from '../components/text-input';
import { changesOf } from '../keys/changes';
import { FieldChanges } from '../keys/field-changes';
import { labelOf, recognize } from '../keys/kubernetes';
import { RevealButton } from '../keys/object';
import { type Change, changes, gap, newWatch, rates, seen, state } from './stream';

/** The list as it was when the user pressed Pause. */
const paused = signal<{ readonly shown: readonly Change[]; readonly seen: number } | undefined>(undefined);

const selection = signal<Change | undefined>(undefined);
const [typedPrefix, typedFrom] = [signal(''), signal('')];

function toggle(): void {
  paused.value = paused.value === undefined ? { shown: changes.value, seen: seen.value } : undefined;
}

const applyTyped = () => replaceRoute('watch', typedPrefix.value, typedFrom.value);

let current: { readonly prefix: string; readonly from: string; run(signal: AbortSignal): void } | undefined;

/** Resumes the last watch, or starts over if it had other arguments. Returns a function that suspends it. */
function watch(prefix: string, from: string): () => void {
  if (current?.prefix !== prefix || current.from !== from) {
    current = { prefix, from, run: newWatch(typedKey(prefix), revisionIn(from) ?? 0) };
    paused.value = undefined;
    selection.value = undefined;
    typedPrefix.value = prefix;
    typedFrom.value = from;
  }
  const abort = new AbortController();
  current.run(abort.signal);
  return () => abort.abort();
}

export function Watch() {
  const { param: prefix, option: from } = route.value;
  const [revision, chosen] = [revisionIn(from), selection.value];
  const tail = useKeptScroll('watch');
  useLayoutEffect(() => watch(prefix, from), [prefix, from]);
  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent) => {
      if (event.key !== ' ' || !(event.target instanceof HTMLElement) || event.target.matches('input, button, a'))
        return;
      toggle();
      event.preventDefault();
    };
    addEventListener('keydown', onKeyDown);
    return () => removeEventListener('keydown', onKeyDown);
  }, []);
  const shown = paused.value?.shown ?? changes.value;
  const count = paused.value?.seen ?? seen.value;
  const startAt = (oldest: number) => {
    typedFrom.value = String(oldest);
    applyTyped();
  };
  return (
    <div class="page watch">
      <header>
        <h1>{t('Watch')}</h1>
        <span class="quiet">
          {paused.value === undefined
            ? t(state.value.is === 'opening' ? 'Connecting. Newer changes may be missing.' : 'Newest first.')
            : t('Paused. New changes: {n}.', { n: whole(seen.value - count) })}
          {shown.length < count &&
            ` ${t('Showing the newest {shown} of {all}.', { shown: shown.length, all: whole(count) })}`}
        </span>
      </header>
      <div class="filters">
        <button type="button" class="main" onClick={toggle}>
          {paused.value === undefined ? t('Pause') : t('Resume')} <kbd>Space</kbd>
        </button>
        <TextInput
          type="search"
          spellcheck={false}
          placeholder={t('Key prefix')}
          aria-label={t('Key prefix')}
          text={typedPrefix}
          onChange={applyTyped}
        />
        <TextInput
          inputMode="numeric"
          placeholder={t('from revision: now')}
          aria-label={t('From revision')}
          text={typedFrom}
          onChange={applyTyped}
        />
        <Command text={watchCommand(typedKey(prefix), revision ?? 0)} />
      </div>
      <div class="two">
        <div class="tail" ref={tail} role="log" aria-live="off" aria-label={t('Changes')}>
          {revision === undefined && (
            <p class="empty bad">{t('{text} is not a revision. Watching from now.', { text: from })}</p>
          )}
          <Trouble onFrom={startAt} />
          <Gap />
          {shown.length === 0 && state.value.is === 'open' && (
            <p class="empty quiet">
              {prefix === ''
                ? t('No changes yet. Still watching.')
                : t('No changes under {prefix} yet. Still watching.', { prefix })}
            </p>
          )}
          {shown.map((change) => (
            <button
              type="button"
              key={change.number}
              aria-pressed={change === chosen}
              onClick={() => (selection.value = change)}
            >
              <span>{clockOf(change)}</span>
              <span>{change.revision}</span>
              <b>{change.kind}</b>
              <span>{change.key}</span>
              <span>{writeOf(change.revision)?.author}</span>
              <span>{briefOf(change)}</span>
            </button>
          ))}
        </div>
        <div class="beside">
          <Busiest />
          <h2>{t('Details')}</h2>
          {chosen === undefined ? (
            <p class="quiet">{t('Select a change to compare the old and new values.')}</p>
          ) : (
            <Detail change={chosen} />
          )}
        </div>
      </div>
    </div>
  );
}

/** Accepts a revision as the dashboard shows it, with commas. Returns 0 for an empty text. */
function revisionIn(text: string): number | undefined {
  const digits = text.replace(/[,\s]/g, '');
  return /^\d{0,15}$/.test(digits) ? Number(digits) : undefined;
}

/** The time of the write. Until the member has given a precise one, a live change shows when it arrived. */
function clockOf({ revision, seenMs }: Change): string {
  const timesMs = writeOf(revision)?.timesMs;
  const timeMs = timesMs?.length === 1 ? timesMs[0] : seenMs;
  return timeMs === undefined ? '–' : clock(timeMs / 1000);
}

function briefOf({ key, value }: Change): string {
  const found = recognize(key, value);
  if (found !== undefined) return labelOf(found);
  return textOf(value)?.slice(0, 200) ?? t('{n} bytes', { n: value.length });
}

/** Says why no changes arrive. If the start revision was compacted, it offers to watch from a later one. */
function Trouble({ onFrom }: { onFrom: (revision: number) => void }) {
  const found = state.value;
  if (found.is === 'compacted')
    return (
      <div class="empty">
        <p>{t('Changes before revision {n} have been compacted.', { n: whole(found.oldest) })}</p>
        <button type="button" onClick={() => onFrom(found.oldest)}>
          {t('Start at the oldest revision')}
        </button>
      </div>
    );
  if (!('reason' in found)) return null;
  return (
    <p class="empty bad">
      {found.is === 'denied' ? t('The watch ended.') : t('The watch was interrupted. It will resume where it stopped.')}{' '}
      <code>{found.reason}</code>
    </p>
  );
}

function Gap() {
  const found = gap.value;
  if (found === undefined) return null;
  return (
    <p class="empty bad">
      {found === 'replaced'
        ? t('The cluster was restored or replaced. The watch has started again.')
        : t('Changes before revision {n} may be missing, because they were compacted or too large.', {
            n: whole(found.oldest),
          })}
    </p>
  );
}

const foldersMax = 6;

/** The folders with the most changes in the last ten seconds. */
function Busiest() {
  // The rates fall while no change arrives to cause a redraw.
  useClock();
  const isOpen = state.value.is === 'open';
  const all = isOpen ? rates.value.busiest(performance.now()) : [];
  const most = all.slice(0, foldersMax);
  const top = most[0]?.[1] ?? 1;
  return (
    <section>
      <h2>{t('Changes per second')}</h2>
      <ul class="bars">
        {most.map(([folder, perSecond]) => (
          <li key={folder}>
            <code class="cut">{folder}</code>
            <meter value={perSecond / top} />
            <span>{rate(perSecond)}</span>
          </li>
        ))}
      </ul>
      {most.length === 0 && <p class="quiet">{isOpen ? 0 : '–'}</p>}
      <CutShort shown={most.length} all={all.length} />
    </section>
  );
}

function Detail({ change: { key, kind, value, before, revision } }: { change: Change }) {
  const fresh = kind === 'DEL' ? undefined : value;
  const isSame = before !== undefined && fresh !== undefined && equalBytes(before, fresh);
  const isSecret = [before, fresh].some((each) => each !== undefined && recognize(key, each)?.isSecret);
  return (
    <div class="detail">
      <code>{key}</code>
      <p class="quiet">{t('revision {n}', { n: whole(revision) })}</p>
      <p class="quiet">{writeText(revision)}</p>
      {isSecret && <RevealButton name={key} />}
      {isSame ? (
        <p class="quiet">{t('rewritten with the same value')}</p>
      ) : (
        <FieldChanges changes={changesOf(key, before, fresh)} />
      )}
      <a href={linkTo('keys', key)}>{t('View history')}</a>
    </div>
  );
}

/** `watch` runs whatever follows `--` as a program, so a key that starts with a dash goes in the environment. */
function watchCommand(prefix: Uint8Array, revision: number): string {
  const flags = { rev: revision > 0 && revision, 'prev-kv': true };
  if (prefix[0] !== '-'.charCodeAt(0)) return shellCommand('quoratectl watch --prefix', prefix, flags);
  return `ETCDCTL_WATCH_KEY=${shellWord(prefix)} ${shellCommand('quoratectl watch --prefix', flags)}`;
}
