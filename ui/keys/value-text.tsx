/** A value to read: JSON laid out, other text as it is, and bytes in columns. Each line says what it was before. */
import { textOf } from '../api/bytes';
import { t } from '../app/texts';
import { duration, whole } from '../components/format';
import { newestSecond, timeOf } from '../live/time-series';
import { type Change, plainField } from './changes';
import { Hex } from './hex';
import { isJson, linesOf, type Token } from './json';

/** More would make the page slow. The rest can be copied. */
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
          // Lines have no identity but their place.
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

/** Times are known for as long as the metrics go back. Before that, there is the revision. */
export const agoOf = (revision: number): string => timeAgoOf(revision) ?? t('revision {n}', { n: whole(revision) });

export function timeAgoOf(revision: number): string | undefined {
  // Read first, so that a time that is not known yet is looked for again each second.
  const now = newestSecond.value;
  const second = timeOf(revision);
  if (second === undefined) return undefined;
  return t('{time} ago', { time: duration(now - second) });
}

function shownLines(text: string): readonly ShownLine[] {
  if (isJson(text)) return linesOf(text).map(({ tokens, indent, path }) => ({ tokens, indent, name: path }));
  return text
    .split('\n')
    .map((line) => ({ tokens: [{ kind: 'string', text: line }], indent: 0, name: plainField(line)[0] }));
}
