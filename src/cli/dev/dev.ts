/**
 * `quorate dev`: a whole cluster on this machine, for demos and experiments. Each member is a separate process. Their
 * logs are merged into one view, and typed commands kill and restart members.
 */

import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface, type Interface } from 'node:readline';
import { errorText } from '../../base/error-text.js';
import { idToHex } from '../../base/ids.js';
import { shellCommand } from '../../base/text/shell-word.js';
import { reopenOutputPipes } from '../../host/process/output-pipes.js';
import { ctlInvocation } from '../ctl-invocation.js';
import { makeCertificates } from './certificates.js';
import { checkPorts, DevCluster, memberConfigsOf } from './cluster.js';
import { runCommand } from './commands.js';
import { Demo } from './demo.js';
import type { MemberConfig, MemberProcess } from './member-process.js';
import { type DevOptions, demoRestartSeconds, devHelp, parseDevArguments } from './options.js';
import { leaderAmong } from './status.js';
import { enableAuth, rootLogin } from './users.js';
import { isNotable, memberIdIn, memberLine, statusLine, type ViewOptions, withNames } from './view.js';

const prompt = 'quorate> ';
const certificatesDir = 'tls';

export async function runDev(argv: readonly string[]): Promise<void> {
  reopenOutputPipes();
  const read = parseDevArguments(argv);
  if (read.kind === 'help') {
    process.stdout.write(devHelp);
    return;
  }
  if (read.kind === 'invalid') return fail(`quorate dev: ${read.reason}\n\n${devHelp}`, 2);
  const { options } = read;
  const errors = await checkPorts(memberConfigsOf(options, ''));
  if (errors.length > 0) {
    const lines = errors.map((error) => `quorate dev: ${error}\n`).join('');
    return fail(`${lines}Choose another --base-port, or stop the process that uses the port.\n`, 1);
  }
  try {
    const dir = options.dataDir === undefined ? mkdtempSync(join(tmpdir(), 'quorate-dev-')) : resolve(options.dataDir);
    mkdirSync(dir, { recursive: true });
    checkTls(dir, options.tls);
    await new Session(options, dir).run();
  } catch (cause) {
    fail(`quorate dev: ${errorText(cause)}\n`, 1);
  }
}

/** Throws if `--tls` differs from the first run, because the stored peer URLs include the scheme. */
function checkTls(dir: string, tls: boolean): void {
  if (!existsSync(join(dir, 'm1')) || existsSync(join(dir, certificatesDir)) === tls) return;
  throw new Error(
    `the members in ${dir} were created ${tls ? 'without' : 'with'} --tls, and must be restarted the same way`,
  );
}

function fail(text: string, exitCode: number): void {
  process.stderr.write(text);
  process.exitCode = exitCode;
}

class Session {
  readonly #options: DevOptions;
  readonly #dir: string;
  readonly #configs: readonly MemberConfig[];
  readonly #cluster: DevCluster;
  readonly #view: ViewOptions;
  readonly #ready = new Set<string>();
  /** Member names, keyed by hex ID. */
  readonly #names: Map<string, string>;
  /** The timers that restart killed members in demo mode. */
  readonly #restarts = new Map<MemberProcess, NodeJS.Timeout>();
  #demo: Demo | undefined;
  #input: Interface | undefined;
  #closing: Promise<void> | undefined;
  #onClosed: () => void = () => {};

  constructor(options: DevOptions, dir: string) {
    this.#options = options;
    this.#dir = dir;
    this.#configs = memberConfigsOf(
      options,
      dir,
      options.tls ? makeCertificates(join(dir, certificatesDir)) : undefined,
    );
    this.#names = new Map(this.#configs.map(({ name, id }) => [idToHex(id), name]));
    this.#cluster = new DevCluster(this.#configs, options, {
      line: (member, line) => this.#onLogLine(member, line),
      ready: (member) => void this.#onMemberReady(member).catch((cause) => this.#report(errorText(cause))),
      killed: (member) => this.#restartInDemo(member),
      exited: (member, how) =>
        this.#report(`${member.name} exited ${how}; type "restart ${member.name}" to bring it back`),
    });
    const isTerminal = process.stdout.isTTY === true;
    this.#view = {
      color: isTerminal && !process.env.NO_COLOR,
      get columns() {
        return isTerminal ? process.stdout.columns : Number.POSITIVE_INFINITY;
      },
    };
  }

  async run(): Promise<void> {
    const closed = new Promise<void>((resolve) => {
      this.#onClosed = resolve;
    });
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => this.#close());
    for (const line of introduction(this.#options, this.#configs, this.#dir)) this.#print(line);
    this.#cluster.start();
    this.#readCommands();
    await closed;
  }

  #readCommands(): void {
    const isInteractive = process.stdin.isTTY === true && process.stdout.isTTY === true;
    const input = createInterface({ input: process.stdin, ...(isInteractive && { output: process.stdout, prompt }) });
    this.#input = input;
    let queue = Promise.resolve();
    input.on('line', (line) => {
      queue = queue.then(() => this.#onCommand(line));
    });
    // In a terminal, readline delivers Ctrl-C here instead of as a signal.
    input.on('SIGINT', () => this.#close());
    if (!isInteractive) return;
    input.on('close', () => this.#close());
    input.prompt();
  }

  async #onCommand(line: string): Promise<void> {
    if (this.#closing !== undefined) return;
    if (line.trim() === 'quit' || line.trim() === 'exit') return this.#close();
    try {
      await runCommand(line, this.#cluster, (text) => this.#report(text));
    } catch (cause) {
      this.#report(errorText(cause));
    }
    this.#input?.prompt(true);
  }

  #onLogLine(member: MemberProcess, line: string): void {
    const index = this.#configs.indexOf(member.config);
    const id = memberIdIn(line);
    if (id !== undefined) this.#names.set(id, member.name);
    if (this.#options.logs !== 'brief') this.#print(memberLine(member.name, index, line, this.#view));
    else if (isNotable(line)) this.#print(memberLine(member.name, index, withNames(line, this.#names), this.#view));
  }

  /** Once all members are ready, enables auth and starts the demo if requested, and prints a summary. */
  async #onMemberReady({ name }: MemberProcess): Promise<void> {
    const wasComplete = this.#ready.size === this.#configs.length;
    this.#ready.add(name);
    if (wasComplete || this.#ready.size < this.#configs.length) return;
    const [first] = this.#configs;
    if (this.#options.auth && first !== undefined) await enableAuth(first);
    const hasDemo = this.#options.demo && (await this.#startDemo());
    const leader = await leaderAmong(await this.#cluster.statuses());
    this.#report(
      `all ${this.#configs.length} members serve${leader === undefined ? '' : `, ${leader.name} leads`}; type help`,
    );
    if (hasDemo) this.#report(`open ${first?.clientUrl}/ui/, then type "kill leader" here to watch an election`);
  }

  async #startDemo(): Promise<boolean> {
    if (this.#closing !== undefined) return false;
    this.#demo = new Demo(this.#configs);
    try {
      await this.#demo.start();
      return true;
    } catch (cause) {
      this.#report(`the demo did not start: ${errorText(cause)}`);
      return false;
    }
  }

  /** Restarts a killed member like a supervisor, so that its dashboard comes back and shows the new leader. */
  #restartInDemo(member: MemberProcess): void {
    if (!this.#options.demo || this.#closing !== undefined) return;
    const other = this.#cluster.members.find(({ state }) => state === 'running');
    const meanwhile = other === undefined ? '' : `; meanwhile, ${other.config.clientUrl}/ui/ shows the cluster`;
    // Defer the message, so that it prints after the output of the `kill` command.
    setImmediate(() => this.#report(`${member.name} restarts in ${demoRestartSeconds} s${meanwhile}`));
    const restart = () => {
      if (member.state !== 'killed' || this.#closing !== undefined) return;
      member.start();
      this.#report(`${member.name} started`);
    };
    clearTimeout(this.#restarts.get(member));
    this.#restarts.set(member, setTimeout(restart, demoRestartSeconds * 1000).unref());
  }

  #report(text: string): void {
    this.#print(statusLine(text, this.#view));
  }

  /** Prints a line above the prompt, preserving what the user is typing. */
  #print(line: string): void {
    const isInteractive = this.#input?.terminal === true && this.#closing === undefined;
    process.stdout.write(isInteractive ? `\r\x1b[K${line}\n` : `${line}\n`);
    if (isInteractive) this.#input?.prompt(true);
  }

  #close(): void {
    this.#closing ??= this.#stop();
  }

  async #stop(): Promise<void> {
    this.#report('stopping all members');
    await this.#demo?.stop();
    // A temporary data directory is deleted anyway, so its members need no clean shutdown.
    if (this.#options.dataDir === undefined) await this.#cluster.kill();
    else await this.#cluster.stop();
    if (this.#options.dataDir === undefined) rmSync(this.#dir, { recursive: true, force: true });
    if (this.#input?.terminal === true) process.stdout.write('\r\x1b[K');
    this.#input?.close();
    process.stdin.destroy();
    this.#onClosed();
  }
}

function introduction({ dataDir, auth }: DevOptions, configs: readonly MemberConfig[], dir: string): readonly string[] {
  const endpoints = configs.map(({ clientUrl }) => clientUrl).join(',');
  const flags = { endpoints, ...configs[0]?.certificates?.clientFlags, user: auth && rootLogin };
  const suffix = dataDir === undefined ? ', removed on exit' : '';
  return [
    `${configs.length === 1 ? 'A member' : `A cluster of ${configs.length} members`}, data in ${dir}${suffix}`,
    '',
    ...configs.map(({ name, clientUrl, peerUrl }) => `  ${name}  clients ${clientUrl}  peers ${peerUrl}`),
    '',
    '  Open the dashboard:',
    `  ${configs[0]?.clientUrl}/ui/`,
    '',
    '  Try, in another terminal:',
    `  ${shellCommand(ctlInvocation(), flags)} endpoint status -w table`,
    '',
  ];
}
