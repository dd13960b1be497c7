/** Terminal colors. They are disabled if stdout is not a terminal or `NO_COLOR` is set. */
import { isatty } from 'node:tty';

const codes = { red: 31, green: 32, yellow: 33, bold: 1, dim: 2 } as const;
export type Color = keyof typeof codes;

const isColored = isatty(1) && !process.env.NO_COLOR;

export function colored(color: Color, text: string, isOn = isColored): string {
  if (!isOn) return text;
  const [, body = '', end = ''] = /^(.*?)(\n?)$/s.exec(text) ?? [];
  return `\x1b[${codes[color]}m${body}\x1b[0m${end}`;
}
