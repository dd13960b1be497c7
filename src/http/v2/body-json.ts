/** The JSON of a request about members, users or roles. */

/** Valid requests have a handful. A million of them would take `JSON.parse` 100 MB. */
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
