/** Prompts for a password without echoing it. */
import type { Output } from '../command-tree.js';
import { badArguments } from './failure.js';
import { hasReadInput, readLine } from './stdin.js';

const enter = ['\r', '\n'];
const erase = ['\u007f', '\b'];
const eraseLine = '\u0015';
const interrupt = '\u0003';
const endOfInput = '\u0004';

/** Strips white space at both ends, as etcdctl does, because it is easy to paste and cannot be seen. */
export async function promptPassword(output: Output, prompt: string): Promise<string> {
  if (process.stdin.isTTY && hasReadInput())
    throw badArguments('cannot ask for a password after typed input: pass one of them as an argument');
  // Someone who types must see the prompt, even if stdout is redirected.
  const stream = process.stdin.isTTY && !process.stdout.isTTY ? 'err' : 'out';
  // Turn off the echo before printing the prompt.
  const line = process.stdin.isTTY ? readHiddenLine() : readLine();
  output[stream](prompt);
  const password = (await line).trim();
  output[stream]('\n');
  return password;
}

/** Prompts for a password to set. It rejects an empty one, with which anyone could log in. */
export async function promptNewPassword(output: Output, prompt: string): Promise<string> {
  const password = await promptPassword(output, prompt);
  if (password === '') throw badArguments('empty password');
  return password;
}

/** Reads a line without echoing it. This needs raw mode, in which we must handle Backspace and Ctrl-C ourselves. */
function readHiddenLine(): Promise<string> {
  const { stdin } = process;
  return new Promise((resolve) => {
    let typed: string[] = [];
    const end = () => {
      stdin.off('data', onData).setRawMode(false).pause();
      resolve(typed.join(''));
    };
    const onData = (chunk: Buffer) => {
      for (const char of chunk.toString()) {
        if (enter.includes(char) || char === endOfInput) return end();
        if (char === interrupt) {
          end();
          process.kill(process.pid, 'SIGINT');
        } else if (erase.includes(char)) typed = typed.slice(0, -1);
        else if (char === eraseLine) typed = [];
        else typed.push(char);
      }
    };
    stdin.setRawMode(true).resume().on('data', onData);
  });
}
