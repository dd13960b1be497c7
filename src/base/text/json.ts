/**
 * JSON as Go writes it, with 64-bit integers as plain numbers.
 *
 * JavaScript numbers are exact only up to 2^53. So ids are written from bigint, and parsed into decimal text.
 */
export type JsonOut =
  string | number | boolean | bigint | null | undefined | readonly JsonOut[] | { readonly [key: string]: JsonOut };

const isList = (value: readonly JsonOut[] | { readonly [key: string]: JsonOut }): value is readonly JsonOut[] =>
  Array.isArray(value);

/** Like Go's `json.Marshal`: keeps key order, omits undefined, and escapes `<`, `>`, `&`, U+2028 and U+2029. */
export function jsonText(value: JsonOut): string {
  if (typeof value === 'string') return jsonString(value);
  if (typeof value === 'bigint') return value.toString();
  if (value === null || typeof value !== 'object') return value === undefined ? 'null' : JSON.stringify(value);
  if (isList(value)) return `[${value.map(jsonText).join(',')}]`;
  const members: string[] = [];
  for (const [key, member] of Object.entries(value)) {
    if (member !== undefined) members.push(`${jsonString(key)}:${jsonText(member)}`);
  }
  return `{${members.join(',')}}`;
}

/** Matches characters that may need escaping. Most strings have none. */
const mayNeedEscape = /[^ !#-%'-;=?-[\]-~]/;

/** Whether quotes around the text are enough to make it JSON. */
export const needsNoEscapes = (text: string): boolean => !mayNeedEscape.test(text);

function jsonString(text: string): string {
  if (needsNoEscapes(text)) return `"${text}"`;
  return JSON.stringify(text).replace(/[<>&\u2028\u2029]/g, (char) => {
    return `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
  });
}

const unsafeDigitsMin = 16;
const quoteOrNumber = /"|-?\d[\d.eE+-]*/g;
const longInteger = new RegExp(`^-?[1-9]\\d{${unsafeDigitsMin - 1}}\\d*$`);
/** A number before a colon is not quoted, because that would make it a valid key. */
const colon = /\s*:/y;

/** Parses JSON. Integers of 16 digits or more become decimal text. Returns undefined if the text is not JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(withQuotedIntegers(text));
  } catch {
    return undefined;
  }
}

/** Stringifies a parsed scalar. Returns `fallback` for a missing value, list or object, as `String` may throw. */
export const scalarText = (value: unknown, fallback = ''): string =>
  value === undefined || typeof value === 'object' ? fallback : String(value);

/** Quotes long integers. Skips strings with a loop, because a regular expression overflows the stack on long ones. */
function withQuotedIntegers(text: string): string {
  let quoted = '';
  let copied = 0;
  quoteOrNumber.lastIndex = 0;
  for (let found = quoteOrNumber.exec(text); found !== null; found = quoteOrNumber.exec(text)) {
    let at = quoteOrNumber.lastIndex;
    if (found[0] === '"') {
      while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
      quoteOrNumber.lastIndex = at + 1;
    } else if (longInteger.test(found[0])) {
      colon.lastIndex = at;
      if (colon.test(text)) continue;
      quoted += `${text.slice(copied, found.index)}"${found[0]}"`;
      copied = at;
    }
  }
  return quoted + text.slice(copied);
}

/** A field of parsed JSON. Undefined if `json` is not an object. */
export const fieldOf = (json: unknown, name: string): unknown =>
  typeof json === 'object' && json !== null ? Reflect.get(json, name) : undefined;

/** A string field of parsed JSON. Empty if it is missing or has another type. */
export function stringField(json: unknown, name: string): string {
  const value = fieldOf(json, name);
  return typeof value === 'string' ? value : '';
}

/** A field of parsed JSON that holds a non-negative safe integer. 0 if it holds anything else. */
export function countField(json: unknown, name: string): number {
  const value = fieldOf(json, name);
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0 ? value : 0;
}
