/** Shows a value as pretty-printed JSON, plain text or a hex dump. Changed lines also show their previous value. */
import { textOf } from '../api/bytes';
import { writeOf } from '../api/writes';
import { t } from '../app/texts';
import { duration, whole } from '../components/format';
import { newestSecond } from '../live/time-series';
import { type Change, lineName } from './changes';
import { Hex } from './hex';
import { isJson, linesOf, type Token } from './json';

/** Rendering more lines would make the page slow. Copying still gives the whole value. */
const linesMax = 2000;

interface ShownLine {
  readonly tokens: readonly Token[];
  readonly indent: number;
  readonly name: string | undefined;
}

export function ValueText({ value, changes }: { value: Uint8Array; changes: ReadonlyMap<string, Change> }) {
  const text = textOf(value);
  if (text === undefined) return <Hex value={value} />;
  const lines = shownLines(text);
  return (
    // It scrolls, so the keyboard must reach it.
    // biome-ignore lint/a11y/noNoninteractiveTabindex: see above.
    <section class="text" aria-label={t('Value')} tabIndex={0}>
      {lines.slice(0, linesMax).map(({ tokens, indent, name }, at) => {
        const change = name === undefined ? undefined : changes.get(name);
        return (
          // Lines have no stable ID, so use the index as the key.
          <div key={at} data-line={at + 1}>
            <span>
              {'  '.repeat(indent)}
              {tokens.map((token, index) => (
                <span key={index} class={token.kind}>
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

/** How long ago a revision was written, or its number if that is not known precisely. */
export const agoOf = (revision: number): string => timeAgoOf(revision) ?? t('revision {n}', { n: whole(revision) });

export function timeAgoOf(revision: number): string | undefined {
  const now = newestSecond.value;
  const [timeMs, otherMs] = writeOf(revision)?.timesMs ?? [];
  if (timeMs === undefined || otherMs !== undefined || now === 0) return undefined;
  return t('{time} ago', { time: duration(Math.max(0, now - Math.floor(timeMs / 1000))) });
}

function shownLines(text: string): readonly ShownLine[] {
  if (isJson(text)) return linesOf(text).map(({ tokens, indent, path }) => ({ tokens, indent, name: path }));
  return text
    .split('\n')
    .map((line, at) => ({ tokens: [{ kind: 'string', text: line }], indent: 0, name: lineName(at) }));
}
