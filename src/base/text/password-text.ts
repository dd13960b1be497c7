/** Finds the password in a file, a line of input or the answer to a prompt, so that all three give the same one. */

/** Strips the line ending and trailing blank lines. Spaces on the password's own line are part of it. */
export function passwordIn(text: string): string {
  const end = text.trimEnd().length;
  return text.slice(0, end) + text.slice(end).replace(/[\r\n].*/s, '');
}
