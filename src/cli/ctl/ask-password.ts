/** Asks for a password without showing it. */
import type { Output } from '../command-tree.js';
import { readLine } from './stdin.js';

const enter = ['\r', '\n'];
const erase = ['\u007f', '\b'];
const interrupt = '\u0003';
const endOfInput = '\u0004';

export async function askPassword(output: Output, prompt: string): Promise<string> {
  output.out(prompt);
  const password = process.stdin.isTTY ? await hiddenLine() : (await readLine()).trim();
  output.out('\n');
  return password;
}

/** Reads a line without echoing it. This needs raw mode, in which we must handle Backspace and Ctrl-C ourselves. */
function hiddenLine(): Promise<string> {
  const { stdin } = process;
  return new Promise((resolve) => {
    let typed: string[] = [];
    const end = () => {
      stdin.off('data', hear).setRawMode(false).pause();
      resolve(typed.join('').trim());
    };
    const hear = (chunk: Buffer) => {
      for (const char of chunk.toString()) {
        if (enter.includes(char) || char === endOfInput) return end();
        if (char === interrupt) {
          end();
          process.kill(process.pid, 'SIGINT');
        } else if (erase.includes(char)) typed = typed.slice(0, -1);
        else typed.push(char);
      }
    };
    stdin.setRawMode(true).resume().on('data', hear);
  });
}
