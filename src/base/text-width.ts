/** Measures and pads text for terminals, in which a Chinese character takes two columns and an accent takes none. */

const wide =
  /[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe4f\uff01-\uff60\uffe0-\uffe6\u{20000}-\u{3fffd}\p{Emoji_Presentation}]/u;
const invisible = /[\p{Mn}\p{Me}\p{Cf}]/u;

export function widthOf(text: string): number {
  if (/^[ -~]*$/.test(text)) return text.length;
  let width = 0;
  for (const char of text) width += invisible.test(char) ? 0 : wide.test(char) ? 2 : 1;
  return width;
}

const gap = (text: string, width: number): string => ' '.repeat(Math.max(0, width - widthOf(text)));
export const alignLeft = (text: string, width: number): string => text + gap(text, width);
export const alignRight = (text: string, width: number): string => gap(text, width) + text;

/** Replaces the middle of a long text with an ellipsis, because names tend to differ at one of their ends. */
export function elided(text: string, width: number): string {
  if (widthOf(text) <= width) return text;
  const head = leading([...text], width >> 1).join('');
  const tail = leading([...text].reverse(), width - 1 - widthOf(head));
  return `${head}…${tail.reverse().join('')}`;
}

/** The first characters that fit into the width. */
export function leading(chars: readonly string[], width: number): string[] {
  let used = 0;
  const end = chars.findIndex((char) => {
    used += widthOf(char);
    return used > width;
  });
  return chars.slice(0, end < 0 ? undefined : end);
}
