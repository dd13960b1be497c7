// @ts-check
/** A reader of a how-to guide, who pastes its blocks into a shell. The programs are the real ones. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { shellWord } from '../../dist/base/text/shell-word.js';
import { shellBlocksOf } from './manual.js';
import { run, TestProcess } from './processes.js';
import { commandOf } from './programs.js';
import { tempDir } from './scope.js';
import { waitFor } from './wait.js';

/** @import { Member } from './member.js' */
/** @import { Scope } from './scope.js' */

/**
 * @typedef {object} Pasting
 * @property {Member} [at] The member on whose machine the block runs. A server that it starts becomes this member's process.
 * @property {Member} [via] The member that `quoratectl` connects to. Default: `at`.
 * @property {Record<string, string>} [words] What the reader types instead of the page's examples.
 * @property {NodeJS.ProcessEnv} [env] Further variables.
 * @property {string} [input]
 * @property {boolean} [retries] The page says to repeat the block until it succeeds.
 */

/**
 * Returns the blocks below a heading. Throws unless there are `count` of them, so that no test misses a new one.
 *
 * @param {string} page
 * @param {string} heading
 * @param {number} count
 */
export function stepsOf(page, heading, count) {
  const blocks = shellBlocksOf(page).get(heading) ?? [];
  if (blocks.length !== count) throw new Error(`${page} has ${blocks.length} blocks below "${heading}", not ${count}`);
  return blocks;
}

export class Reader {
  /** The working directory. */
  dir;
  #programs;
  #etcdSuffix;

  /**
   * @param {Scope} scope
   * @param {string} [etcdVersion] That of `etcd` and `etcdutl`, such as `3.5`. By default, the reference version.
   */
  constructor(scope, etcdVersion) {
    this.dir = tempDir(scope);
    this.#programs = tempDir(scope);
    this.#etcdSuffix = etcdVersion === undefined ? '' : `-${etcdVersion}`;
    // A server outlives its shell, so its script only records the command, and `paste` starts it.
    for (const name of ['quorate', 'etcd'])
      this.#install(name, `printf '%s\\0' ${name} "$@" >${shellWord(this.#started)}`);
  }

  get #started() {
    return join(this.#programs, 'started');
  }

  /** @type {(name: string, script: string) => void} */
  #install(name, script) {
    writeFileSync(join(this.#programs, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }

  /** @type {(name: string, ...args: string[]) => import('./programs.js').Command} */
  #commandOf(name, ...args) {
    return commandOf(name.startsWith('etcd') ? name + this.#etcdSuffix : name, ...args);
  }

  /**
   * Runs a block in bash, and returns its output. Throws if it fails.
   *
   * @param {string} block
   * @param {Pasting} [pasting]
   * @returns {Promise<string>}
   */
  async paste(block, { at, via = at, words = {}, env = {}, input = '', retries = false } = {}) {
    const typed = Object.entries(words).reduce((text, [word, own]) => text.replaceAll(word, own), block);
    // Go's programs are built on first use.
    for (const name of ['quoratectl', 'quorateutl', 'etcdutl'].filter((each) => typed.includes(each)))
      this.#install(name, `exec ${this.#commandOf(name).map(shellWord).join(' ')} "$@"`);
    const variables = {
      PATH: `${this.#programs}:${process.env.PATH}`,
      ETCDCTL_ENDPOINTS: typed.includes('--endpoints') ? undefined : via?.url,
      ETCDCTL_COMMAND_TIMEOUT: '60s',
      ...(at && { DATA_DIR: at.dataDir, NAME: at.name, PEER_URL: at.peerUrl, CLUSTER: at.initialCluster }),
      ...env,
    };
    const script = `FLAGS=(${at?.allFlags.map(shellWord).join(' ') ?? ''})\n${typed}`;
    const output = await waitFor(typed, async () => {
      const { code, stdout, stderr } = await run(['bash', '--norc', '-c', script], {
        cwd: this.dir,
        env: variables,
        input,
      });
      if (code === 0) return stdout;
      if (retries) return sleep(500, /** @type {const} */ (false));
      throw new Error(`exit status ${code}:\n${typed}${stdout}${stderr}`);
    });
    if (existsSync(this.#started)) this.#startServer(at, env);
    return output;
  }

  /** @type {(member: Member | undefined, env: NodeJS.ProcessEnv) => void} */
  #startServer(member, env) {
    const [name = '', ...args] = readFileSync(this.#started, 'utf8').split('\0').slice(0, -1);
    rmSync(this.#started);
    if (member === undefined || member.process?.isRunning) throw new Error(`no stopped member to start ${name} for`);
    member.process = new TestProcess(this.#commandOf(name, ...args), { cwd: this.dir, env, logFile: member.logFile });
  }
}

/**
 * The variables that `member add` has printed, and the new member's ID.
 *
 * @param {string} output
 */
export const addedBy = (output) => ({
  id: /^Member +(\w+) added/.exec(output)?.[1] ?? '',
  variables: Object.fromEntries([...output.matchAll(/^(ETCD_\w+)="(.*)"$/gm)].map(([, name, value]) => [name, value])),
});
