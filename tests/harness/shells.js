// @ts-check
/** Runs commands as if they were pasted at a prompt. That differs from a script: in zsh, `#` then starts no comment. */

/** @import { Command } from './programs.js' */

/** With `-c`, zsh would recognize comments, so the commands arrive on standard input. */
const interactive = {
  bash: 'bash --norc --noediting -i +m',
  zsh: 'zsh -f -i +m +Z +o promptsp +o promptcr',
};

export const shells = /** @type {const} */ (['bash', 'zsh']);

/**
 * Start the result with `group: true`, so that the shell does not take over the test's terminal.
 *
 * @type {(shell: 'bash' | 'zsh', text: string) => Command}
 */
export const pasted = (shell, text) => ['bash', '-c', `PS1= PS2= HISTFILE= exec ${interactive[shell]} <<<"$0"`, text];
