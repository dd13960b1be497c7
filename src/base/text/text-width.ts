/** Measures and pads text for terminals, in which a Chinese character takes two columns and an accent takes none. */

const doubleWidth =
  /[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe4f\uff01-\uff60\uffe0-\uffe6\u{20000}-\u{3fffd}\p{Emoji_Presentation}]/u;
const zeroWidth = /[\p{Mn}\p{Me}\p{Cf}]/u;

export function widthOf(text: string): number {
  if (/^[ -~]*$/.test(text)) return text.length;
  let width = 0;
  for (const char of text) width += zeroWidth.test(char) ? 0 : doubleWidth.test(char) ? 2 : 1;
  return width;
}

const padding = (text: string, width: number): string => ' '.repeat(Math.max(0, width - widthOf(text)));
export const alignLeft = (text: string, width: number): string => text + padding(text, width);
export const alignRight = (text: string, width: number): string => padding(text, width) + text;

/** Replaces the middle of a long text with an ellipsis, because names tend to differ at one of their ends. */
export function ellipsize(text: string, width: number): string {
  if (widthOf(text) <= width) return text;
  const head = fitPrefix([...text], width >> 1).join('');
  const tail = fitPrefix([...text].reverse(), width - 1 - widthOf(head));
  return `${head}…${tail.reverse().join('')}`;
}

/** The first characters that fit into the width. */
export function fitPrefix(chars: readonly string[], width: number): string[] {
  let used = 0;
  const end = chars.findIndex((char) => {
    used += widthOf(char);
    return used > width;
  });
  return chars.slice(0, end < 0 ? undefined : end);
}
