// @ts-check
/** Child processes of tests. None outlives the test's process, and a failure shows what the child printed. */
import { spawn } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { defer } from './scope.js';
import { withHeapOf } from './shipped.js';
import { waitFor } from './wait.js';

/** @import { Command } from './programs.js' */
/** @import { Scope } from './scope.js' */

/**
 * @typedef {object} ProcessOptions
 * @property {string} [cwd]
 * @property {NodeJS.ProcessEnv} [env] Added to the variables of this process. `undefined` removes one.
 * @property {string} [input] The standard input. By default it is empty.
 * @property {string} [logFile] All output is appended to this file.
 * @property {boolean} [echo] All output is also printed.
 * @property {(child: TestProcess) => void} [onOutput] Called whenever `stdout` or `stderr` has grown.
 * @property {boolean} [group] Signals also reach the process's descendants, such as the program behind `npm start`.
 */

/** A process that does not stop within this time is killed. */
const stopTimeoutMs = 60_000;
const orphanTimeoutMs = 10_000;
const runTimeoutMs = 600_000;
const keptChars = 16 * 1024 * 1024;
const shownChars = 4000;

/** @type {Set<TestProcess>} */
const running = new Set();
// This comes before other listeners, which delete the children's directories.
process.prependListener('exit', () => {
  for (const child of running) child.signal('SIGKILL');
});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(130));

export class TestProcess {
  stdout = '';
  stderr = '';
  /** @type {Promise<number | string>} The exit code or the signal, after the last of the output. */
  exited;
  #child;
  #group;

  /**
   * @param {Command} command
   * @param {ProcessOptions} [options]
   */
  constructor(command, { cwd, env, input = '', logFile, echo, onOutput, group = false } = {}) {
    const allEnv = { ...process.env, ...env };
    const [program, ...args] = withHeapOf(command, allEnv);
    // Windows has no process groups.
    this.#group = group && process.platform !== 'win32';
    this.#child = spawn(program, args, { cwd, env: allEnv, detached: this.#group });
    running.add(this);
    for (const name of /** @type {const} */ (['stdout', 'stderr'])) {
      this.#child[name].setEncoding('utf8').on('data', (/** @type {string} */ text) => {
        this[name] += text;
        if (this[name].length > 2 * keptChars) this[name] = this[name].slice(-keptChars);
        if (logFile !== undefined) appendFileSync(logFile, text);
        if (echo) process.stdout.write(text);
        onOutput?.(this);
      });
    }
    // A program may exit without reading its input.
    this.#child.stdin.on('error', () => {}).end(input);
    this.#child.on('error', (error) => (this.stderr += `${error.message}\n`));
    // Descendants that are left behind would keep the pipes open.
    if (group) this.#child.on('exit', () => setTimeout(() => this.signal('SIGKILL'), orphanTimeoutMs).unref());
    this.exited = new Promise((resolve) => {
      this.#child.on('close', (code, signal) => {
        running.delete(this);
        resolve(signal ?? code ?? 'unknown');
      });
    });
  }

  get pid() {
    return this.#child.pid;
  }

  get isRunning() {
    return running.has(this);
  }

  /** The end of the output, for error messages. */
  get tail() {
    return this.stdout.slice(-shownChars) + this.stderr.slice(-shownChars);
  }

  /**
   * Returns the complete JSON lines of the standard error, or only those with the message `msg`.
   *
   * @param {string} [msg]
   * @returns {Record<string, unknown>[]}
   */
  logLines(msg) {
    const wanted = msg === undefined ? '' : `"msg":${JSON.stringify(msg)}`;
    const lines = this.stderr.split('\n').slice(0, -1);
    return lines.filter((line) => line.startsWith('{') && line.includes(wanted)).map((line) => JSON.parse(line));
  }

  /**
   * Waits for a log line with the message `msg` that `fits`, and returns it. Throws at once if the process ends.
   *
   * @param {string} msg
   * @param {(line: Record<string, unknown>) => boolean} [fits]
   */
  logged(msg, fits = () => true) {
    const what = () => `"${msg}" in this log:\n${this.tail}`;
    return waitFor(what, () => {
      const line = this.logLines(msg).find(fits);
      if (line === undefined && !this.isRunning) throw new Error(`the process ended without ${what()}`);
      return line;
    });
  }

  /** Resolves like `exited`, but throws if the process does not end by itself. */
  async ended() {
    await waitFor(
      () => `the end of this process:\n${this.tail}`,
      () => !this.isRunning,
    );
    return this.exited;
  }

  /** @param {NodeJS.Signals} signal */
  signal(signal) {
    if (!this.isRunning || this.pid === undefined) return;
    if (!this.#group) return void this.#child.kill(signal);
    try {
      process.kill(-this.pid, signal);
    } catch (error) {
      // The group may have ended since its last output.
      if (/** @type {NodeJS.ErrnoException} */ (error).code !== 'ESRCH') throw error;
    }
  }

  /**
   * Sends the signal and resolves like `exited`.
   *
   * @param {NodeJS.Signals} [signal]
   */
  async stop(signal = 'SIGTERM') {
    this.signal(signal);
    // A paused process would not handle the signal.
    if (process.platform !== 'win32') this.signal('SIGCONT');
    const timer = setTimeout(() => this.signal('SIGKILL'), stopTimeoutMs);
    return this.exited.finally(() => clearTimeout(timer));
  }
}

/**
 * Starts a program that is killed when the scope ends, such as a proxy.
 *
 * @param {Scope} scope
 * @param {Command} command
 * @param {ProcessOptions} [options]
 */
export function startProcess(scope, command, options) {
  const child = new TestProcess(command, options);
  defer(scope, () => child.stop('SIGKILL'));
  return child;
}

/**
 * Runs a program to its end, whatever its exit code. Throws if it hangs.
 *
 * @param {Command} command
 * @param {ProcessOptions & { timeoutMs?: number }} [options]
 * @returns {Promise<{ code: number | string, stdout: string, stderr: string }>}
 */
export async function run(command, { timeoutMs = runTimeoutMs, ...options } = {}) {
  const child = new TestProcess(command, { group: true, ...options });
  let timedOut = false;
  const timer = setTimeout(() => {
    timedOut = true;
    child.signal('SIGKILL');
  }, timeoutMs);
  const code = await child.exited;
  clearTimeout(timer);
  if (timedOut) throw new Error(`${command.join(' ')} did not end within ${timeoutMs / 1000} s:\n${child.tail}`);
  return { code, stdout: child.stdout, stderr: child.stderr };
}

/**
 * Runs a program and returns its standard output. Throws unless it succeeds.
 *
 * @param {Command} command
 * @param {ProcessOptions & { timeoutMs?: number }} [options]
 * @returns {Promise<string>}
 */
export async function outputOf(command, options) {
  const { code, stdout, stderr } = await run(command, options);
  if (code === 0) return stdout;
  throw new Error(
    `${command.join(' ')} exited with ${code}:\n${stdout.slice(-shownChars)}${stderr.slice(-shownChars)}`,
  );
}
