/** Matches the common request line in place: `GET /a?b HTTP/1.1`. `parseRequestHead` handles all others. */
const methods = ['PUT', 'GET', 'POST', 'DELETE'];
/** What follows the target. */
export const requestLineEnd = ' HTTP/1.1\r\n';
const space = 0x20;
const asciiDelete = 0x7f;

/** Whether `input` has this text at `at`, with one byte for each character. */
export function hasText(input: Uint8Array, at: number, text: string): boolean {
  if (at + text.length > input.length) return false;
  // Compare backwards, because paths usually differ near the end.
  for (let i = text.length - 1; i >= 0; i--) if (input[at + i] !== text.charCodeAt(i)) return false;
  return true;
}

/** The method at `at`, if it is a common one and a space follows. */
export function matchMethod(input: Uint8Array, at: number): string | undefined {
  for (const method of methods)
    if (hasText(input, at, method)) return hasText(input, at + method.length, ' ') ? method : undefined;
  return undefined;
}

/** The offset after the target that begins at `start`. Returns -1 unless `requestLineEnd` follows it before `limit`. */
export function findTargetEnd(input: Uint8Array, start: number, limit: number): number {
  const last = Math.min(input.length, limit);
  let end = start;
  while (end < last && (input[end] as number) > space && input[end] !== asciiDelete) end++;
  return end > start && hasText(input, end, requestLineEnd) ? end : -1;
}
