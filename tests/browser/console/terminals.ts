/** The two places where a command line can be typed: the dashboard's console, and a shell with `quoratectl`. */
/// <reference lib="dom" />
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import type { Page } from 'playwright-core';
import { visibleLines } from '../../../dist/base/text/visible-text.js';
import { commandOf } from '../../harness/programs.js';

/** Runs a command line without the program's name, and returns its output and errors in the order of their printing. */
export type Terminal = (line: string) => Promise<string>;

export function shellAt(...flags: readonly string[]): Terminal {
  const program = commandOf('quoratectl', ...flags);
  return async (line) => {
    const script = `exec 2>&1\n"$@" ${line}`;
    const child = spawn('bash', ['-c', script, 'bash', ...program], { stdio: ['ignore', 'pipe', 'inherit'] });
    const [output] = await Promise.all([text(child.stdout), once(child, 'close')]);
    // The page escapes control characters in all its texts.
    return visibleLines(output);
  };
}

export const inputOf = (page: Page) => page.getByRole('textbox', { name: 'quoratectl' });
export const transcriptOf = async (page: Page): Promise<string> => (await page.getByRole('log').textContent()) ?? '';

/** Runs in the page. */
const hasFinished = (lengthBefore: number): boolean =>
  (document.querySelector('[role=log]')?.textContent?.length ?? 0) > lengthBefore &&
  document.querySelector('.console button')?.textContent === 'Run';

/** Pastes a command line, runs it, and returns all that the screen has gained. */
export async function paste(page: Page, line: string): Promise<string> {
  const before = await transcriptOf(page);
  await inputOf(page).fill(line);
  await page.keyboard.press('Enter');
  await page.waitForFunction(hasFinished, before.length);
  return (await transcriptOf(page)).slice(before.length);
}

/** Returns what follows the console's copy of the command. */
export const consoleOf =
  (page: Page): Terminal =>
  async (line) =>
    (await paste(page, line)).replace(line.includes('\n') ? /^.*?\nEOF\n/s : /^\n?.*\n/, '');
