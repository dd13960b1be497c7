/** Converts between a stored text and its form in the editor, so that an edit keeps the layout of what it leaves alone. */
import { compact, isJson, prettyPrint, tokensOf } from './json';

const isJsonLine = (text: string): boolean => isJson(text) && !/[\r\n]/.test(text.trim());

/** The editor's initial text. One line of JSON is pretty-printed, and line endings are normalized as in a text area. */
export const editable = (stored: string): string =>
  isJsonLine(stored) ? prettyPrint(stored) : stored.replace(/\r\n?/g, '\n');

export const hasMixedLineEnds = (stored: string): boolean =>
  stored.includes('\r') && /[\r\n]/.test(stored.replaceAll('\r\n', ''));

/** Gives an edited text the layout of the stored one: JSON on one line, and its line endings. */
export function asStored(text: string, stored: string): string {
  if (isJsonLine(stored) && isJson(text)) return compact(text) === compact(stored) ? stored : oneLineLike(text, stored);
  return stored.includes('\r\n') && !hasMixedLineEnds(stored) ? text.replaceAll('\n', '\r\n') : text;
}

/** Gives pretty-printed JSON the indentation and the ending of `model`. */
export function indentedLike(pretty: string, model: string): string {
  const unit = /\n([ \t]+)/.exec(model)?.[1] ?? '  ';
  return pretty.replace(/^ +/gm, ({ length }) => unit.repeat(length / 2)) + endOf(model);
}

const endOf = (text: string): string => text.slice(text.trimEnd().length);

/** Puts JSON on one line, with the spaces that `model` has beside each kind of punctuation. */
function oneLineLike(json: string, model: string): string {
  const gaps = new Map<string, string>();
  let [at, previous] = [0, ''];
  for (const token of tokensOf(model)) {
    const [start, place] = [model.indexOf(token, at), placeOf(previous, token)];
    if (!gaps.has(place)) gaps.set(place, model.slice(at, start));
    [at, previous] = [start + token.length, token];
  }
  // A value with a single field has no comma to learn from.
  if (!gaps.has('after ,')) gaps.set('after ,', gaps.get('after :') ?? '');
  const spaced = tokensOf(json).map((token, i, all) => (gaps.get(placeOf(all[i - 1] ?? '', token)) ?? '') + token);
  return spaced.join('') + endOf(model);
}

/** Names the place between two tokens. */
function placeOf(left: string, right: string): string {
  if (left === '') return 'start';
  if (left + right === '{}' || left + right === '[]') return 'empty';
  return /^[{[,:]$/.test(left) ? `after ${left}` : `before ${right}`;
}
