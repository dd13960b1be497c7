/** Finds the password in the text of a password file. */

/** Strips the line ending and trailing blank lines. Spaces on the password's own line are part of it. */
export function passwordIn(text: string): string {
  const end = text.trimEnd().length;
  return text.slice(0, end) + text.slice(end).replace(/[\r\n].*/s, '');
}
