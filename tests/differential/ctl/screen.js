/** A program in a terminal of 80 columns, and what one sees there. */
import { spawn } from 'node:child_process';
import { waitFor } from '../../harness/wait.js';

export const size = { columns: 80, rows: 30 };
const home = '\x1b[H';
// biome-ignore lint/suspicious/noControlCharactersInRegex: this is how terminals are told colours and places.
const codes = /\x1b\[[?\d;]*[a-zA-Z]/g;

export class Screen {
  #child;
  #printed = '';

  /** `script` runs a command in a terminal of its own. */
  constructor(command) {
    const inside = `stty cols ${size.columns} rows ${size.rows}; exec ${command.join(' ')}`;
    this.#child = spawn('script', ['-qfc', inside, '/dev/null'], { env: { ...process.env, TERM: 'xterm' } });
    this.#child.stdout.setEncoding('utf8').on('data', (text) => {
      this.#printed += text;
    });
  }

  /** The last screen that was drawn completely, without colours. */
  get lines() {
    const drawn = this.#printed.split(home).slice(1, -1).at(-1) ?? '';
    return drawn.replace(codes, '').trimEnd().split(/\r*\n/);
  }

  /** Resolves to the time until all of these texts were on the screen, broken lines included. */
  async shows(...texts) {
    const beganMs = performance.now();
    const isShown = (text) => this.lines.join(' ').replaceAll(/ +/g, ' ').includes(text);
    const what = () => `the screen to say ${texts.join(' and ')}:\n${this.lines.join('\n')}`;
    await waitFor(what, () => texts.every(isShown));
    return performance.now() - beganMs;
  }

  async end() {
    const ended = new Promise((resolve) => this.#child.on('close', resolve));
    this.#child.stdin.write('q');
    return ended;
  }
}
