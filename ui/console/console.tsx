/** A console for `quoratectl` commands. They run with the permissions of the logged-in user. */
import { signal } from '@preact/signals';
import { useEffect, useRef, useState } from 'preact/hooks';
import { errorMessage } from '../api/errors';
import { takeFocus } from '../app/focus';
import { t } from '../app/texts';
import { whole } from '../components/format';

/** The transcript is truncated to this length, to keep the page responsive. */
const lettersMax = 200_000;
const rowsMax = 8;
const drawIntervalMs = 100;

/** The console's input and output. It survives navigation. */
const transcript = signal('');
const isCut = signal(false);
const typing = signal('');
const typedLines: string[] = [];

/** Output that is not drawn yet. Drawing lays out the whole transcript, which is too slow to do for each line. */
let pending = '';

function print(text: string): void {
  if (pending === '') setTimeout(draw, drawIntervalMs);
  pending += text;
}

function draw(): void {
  const text = transcript.value + pending;
  pending = '';
  isCut.value ||= text.length > lettersMax;
  transcript.value = text.slice(-lettersMax);
}

/** Aborts the running commands. */
const stopping = signal<AbortController | undefined>(undefined);

function echo(command: string): void {
  print(`${transcript.value === '' && pending === '' ? '' : '\n'}$ quoratectl ${command}\n`);
  draw();
}

async function start(typed: string): Promise<void> {
  stopping.value = new AbortController();
  const stopped = stopping.value.signal;
  try {
    // Load the commands lazily, because most users never open the console.
    const { runScript } = await import('./script');
    await runScript(typed, { stopped, echo, print, remember: () => typedLines.push(typed) });
  } catch (cause) {
    print(`${errorMessage(cause)}\n`);
    typing.value ||= typed;
  }
  draw();
  stopping.value = undefined;
}

/** Matches a table, whose lines must not wrap. */
const tableLines = /((?:^[+|│┌├└].*\n){3,})/m;

export function Console() {
  const line = typing.value;
  const setLine = (text: string) => {
    typing.value = text;
  };
  const [at, setAt] = useState(0);
  const output = useRef<HTMLPreElement>(null);
  useEffect(() => void output.current?.scrollTo(0, output.current.scrollHeight), [transcript.value]);
  const submit = () => {
    if (line.trim() === '' || stopping.value !== undefined) return;
    setAt(0);
    setLine('');
    void start(line);
  };
  const goBack = (step: number) => {
    const next = Math.min(Math.max(0, at + step), typedLines.length);
    setAt(next);
    setLine(next === 0 ? '' : (typedLines.at(-next) ?? ''));
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const { key, ctrlKey, shiftKey, isComposing } = event;
    // In multi-line input, the arrow keys move the cursor instead of browsing the history.
    const isBrowsing = !line.includes('\n') || (at > 0 && line === typedLines.at(-at));
    if (isComposing) return;
    if (key === 'Enter' && !shiftKey) submit();
    else if (stopping.value !== undefined && (key === 'Escape' || (ctrlKey && key === 'c'))) stopping.value.abort();
    else if (isBrowsing && (key === 'ArrowUp' || key === 'ArrowDown')) goBack(key === 'ArrowUp' ? 1 : -1);
    else return;
    event.preventDefault();
  };
  return (
    <div class="console">
      <header>
        <h1>{t('Console')}</h1>
        <span class="quiet">{t('Run quoratectl commands with your permissions. Try "help".')}</span>
        {isCut.value && (
          <span class="warn" role="status">
            ▲ {t('Showing only the last {n} characters.', { n: whole(lettersMax) })}
          </span>
        )}
      </header>
      {/* It scrolls, so the keyboard must reach it. */}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: see above. */}
      <pre ref={output} role="log" aria-label={t('Output')} tabIndex={0}>
        {transcript.value.split(tableLines).map((part, at) => (at % 2 === 0 ? part : <samp key={at}>{part}</samp>))}
      </pre>
      <form>
        <label for="line">quoratectl</label>
        <textarea
          id="line"
          ref={takeFocus}
          rows={Math.min(rowsMax, line.split('\n').length)}
          autocapitalize="off"
          autocomplete="off"
          spellcheck={false}
          placeholder="get --prefix config/"
          value={line}
          onInput={(event) => setLine(event.currentTarget.value)}
          onKeyDown={onKeyDown}
        />
        <button
          type="button"
          class="main"
          onClick={({ detail }) => detail < 2 && (stopping.value === undefined ? submit() : stopping.value.abort())}
        >
          {stopping.value === undefined ? t('Run') : t('Stop')}
        </button>
      </form>
    </div>
  );
}
