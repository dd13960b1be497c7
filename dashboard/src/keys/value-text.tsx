/** A value to read: JSON laid out, other text as it is, and bytes in columns. Each line says what it was before. */
import { textOf } from '../bytes';
import { duration, whole } from '../figures';
import { newestSecond, timeOf } from '../tapes';
import { t } from '../texts';
import { type Change, plainField } from './changes';
import { isJson, linesOf, type Token } from './json';

/** More would make the page slow. The rest can be copied. */
const linesMax = 2000;
const bytesInLine = 16;

interface ShownLine {
  readonly tokens: readonly Token[];
  readonly indent: number;
  readonly name: string | undefined;
}

export function ValueText({ value, changes }: { value: Uint8Array; changes: ReadonlyMap<string, Change> }) {
  const lines = shownLines(value);
  return (
    // It scrolls, so the keyboard must reach it.
    // biome-ignore lint/a11y/noNoninteractiveTabindex: see above.
    <section class="text" aria-label={t('Value')} tabIndex={0}>
      {lines.slice(0, linesMax).map(({ tokens, indent, name }, at) => {
        const change = name === undefined ? undefined : changes.get(name);
        return (
          // Lines have no identity but their place.
          <div key={at} data-line={at + 1}>
            <span>
              {'  '.repeat(indent)}
              {tokens.map((token, place) => (
                <span key={place} class={token.kind}>
                  {token.text}
                </span>
              ))}
            </span>
            {change !== undefined && (
              <small>
                {change.was !== undefined && change.was !== '' && (
                  <>
                    {t('was')} <b>{change.was}</b>,{' '}
                  </>
                )}
                {agoOf(change.revision)}
              </small>
            )}
          </div>
        );
      })}
      {lines.length > linesMax && <p class="quiet">{t('{n} more lines', { n: whole(lines.length - linesMax) })}</p>}
    </section>
  );
}

/** Times are known for as long as the figures go back. Before that, there is the revision. */
export const agoOf = (revision: number): string => timeAgoOf(revision) ?? t('revision {n}', { n: whole(revision) });

export function timeAgoOf(revision: number): string | undefined {
  // Read first, so that a time that is not known yet is looked for again each second.
  const now = newestSecond.value;
  const second = timeOf(revision);
  if (second === undefined) return undefined;
  return t('{time} ago', { time: duration(now - second) });
}

function shownLines(value: Uint8Array): readonly ShownLine[] {
  const text = textOf(value);
  if (text === undefined) return inColumns(value);
  if (isJson(text)) return linesOf(text).map(({ tokens, indent, path }) => ({ tokens, indent, name: path }));
  return text
    .split('\n')
    .map((line) => ({ tokens: [{ kind: 'string', text: line }], indent: 0, name: plainField(line)[0] }));
}

function inColumns(value: Uint8Array): readonly ShownLine[] {
  const count = Math.min(Math.ceil(value.length / bytesInLine), linesMax + 1);
  return Array.from({ length: count }, (_, at) => {
    const part = value.subarray(at * bytesInLine, (at + 1) * bytesInLine);
    const hex = Array.from(part, (byte) => byte.toString(16).padStart(2, '0')).join(' ');
    const letters = Array.from(part, (byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '·')).join(
      '',
    );
    const tokens: readonly Token[] = [
      { kind: 'name', text: hex.padEnd(bytesInLine * 3 + 1) },
      { kind: 'string', text: letters },
    ];
    return { tokens, indent: 0, name: undefined };
  });
}
