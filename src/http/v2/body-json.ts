/** The JSON of a request about members, users or roles. */

/** The limit on arrays and objects. Valid requests have a few, and `JSON.parse` needs 100 MB for a million. */
export const containersMax = 10_000;

/** Like `JSON.parse`, but also throws a `SyntaxError` if there are too many lists and objects. */
export function parseBody(json: string): unknown {
  let containers = 0;
  let isInString = false;
  for (let at = 0; at < json.length; at++) {
    const char = json[at];
    if (char === '"') isInString = !isInString;
    else if (char === '\\') at++;
    else if (!isInString && (char === '[' || char === '{') && ++containers > containersMax)
      throw new SyntaxError('too many lists and objects');
  }
  return JSON.parse(json);
}
