/** Runs what was typed into the console. This module and the commands are loaded on first use. */
import './node-shims';
import { withoutCredentials } from '../../src/base/text/redact';
import { connection } from '../api/access';
import { errorMessage } from '../api/errors';
import { t } from '../app/texts';
import { withoutConnection } from '../components/connection';
import { commands, run } from './commands';
import { running } from './interruption';
import { needsShell } from './rejections';
import { mayHaveSecret, redactCommand } from './secrets';
import { readScript, type ShellCommand } from './shell';
import { setInput } from './stdin';

export interface Terminal {
  readonly stopped: AbortSignal;
  /** Shows a command before its output. */
  echo(command: string): void;
  print(text: string): void;
  /** Adds the input to the history. Not called if the input has a secret: its redacted form would set a wrong password. */
  remember(): void;
}

const program = /^(?:ETCDCTL_API=3\s+)?(?:quorate|etcd)ctl(?:\s+|$)/;

/** Runs the commands in order, and stops at the first failure. */
export async function runScript(typed: string, terminal: Terminal): Promise<void> {
  const script = readScript(typed);
  if (!script.ok) return rejectScript(typed, script.sign, terminal);
  const steps = script.commands.map(stepOf);
  if (steps.every(({ redacted }) => redacted.text === undefined)) terminal.remember();
  for (const [at, step] of steps.entries()) {
    const code = terminal.stopped.aborted ? 1 : await runStep(step, terminal);
    if (terminal.stopped.aborted) return terminal.print(`${t('Stopped.')}\n`);
    if (code !== 0 && at < steps.length - 1) return terminal.print(`${t('The remaining commands were not run.')}\n`);
  }
}

function rejectScript(typed: string, sign: string, { echo, print, remember }: Terminal): void {
  const isHidden = mayHaveSecret(typed);
  if (!isHidden) remember();
  echo(isHidden ? t('(not shown, because it may have a password)') : typed.replace(program, ''));
  const isOpen = `'"\\`.includes(sign) || sign.startsWith('<<');
  const text = isOpen
    ? 'Unclosed {sign}. Nothing was run.'
    : '{sign} requires a shell. Put it in single quotes to use it as text. Nothing was run.';
  print(`${t(text, { sign })}\n`);
}

function stepOf({ text, words: all, input }: ShellCommand) {
  const words = program.test(text) ? all.slice(all.findIndex((word) => program.test(word)) + 1) : all;
  return { text: text.replace(program, ''), words, input, redacted: redactCommand(commands, words, input) };
}

/** Resolves to the exit code. */
async function runStep({ text, words, input, redacted }: ReturnType<typeof stepOf>, terminal: Terminal) {
  terminal.echo(redacted.text ?? text);
  running.stopped = terminal.stopped;
  setInput(input);
  // A chunk of output may end within a character.
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  const print = (part: string | Uint8Array) => {
    // A process that is interrupted prints nothing more.
    if (running.stopped.aborted) return;
    terminal.print(redacted.hideIn(typeof part === 'string' ? part : decoder.decode(part, { stream: true })));
  };
  const err = (message: string) => print(withoutCredentials(message));
  try {
    const [, name] = /^([A-Z_]+)=/.exec(words[0] ?? '') ?? [];
    if (name !== undefined) throw needsShell(name, 'variables');
    return await run(withoutConnection(words, connection.value), { out: print, err });
  } catch (cause) {
    err(`Error: ${errorMessage(cause)}\n`);
    return 1;
  } finally {
    print(decoder.decode());
  }
}
