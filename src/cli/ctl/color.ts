/** Terminal colors. They are disabled if stdout is not a terminal or `NO_COLOR` is set. */
import { isatty } from 'node:tty';
import { styleText } from 'node:util';

export type Color = 'red' | 'green' | 'yellow' | 'bold' | 'dim';

/** Node's own check would obey `FORCE_COLOR`, which CI systems set, and so color the output that scripts parse. */
const isColored = isatty(1) && !process.env.NO_COLOR;

export const colored = (color: Color, text: string): string =>
  isColored ? styleText(color, text, { validateStream: false }) : text;
