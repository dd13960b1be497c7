/** The process of one `quorate dev` member. It can be stopped, killed, paused, and restarted on the same data. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import type { MemberId } from '../../base/ids.js';
import type { DevCertificates } from './certificates.js';

export interface MemberConfig {
  /** For example `m1`. */
  readonly name: string;
  /** The ID that the member gets if it founds the cluster. */
  readonly id: MemberId;
  /** The value of `--initial-cluster-token`. */
  readonly token: string;
  readonly dataDir: string;
  readonly clientPort: number;
  readonly clientUrl: string;
  readonly peerPort: number;
  readonly peerUrl: string;
  /** Whether auth is enabled once all members are ready. */
  readonly hasUsers: boolean;
  /** If undefined, this member does not use TLS. */
  readonly certificates: DevCertificates | undefined;
}

export type MemberState = 'running' | 'paused' | 'stopped' | 'killed' | 'ended';

export interface MemberListener {
  line(member: MemberProcess, line: string): void;
  /** Called when the member has begun to serve clients. */
  ready(member: MemberProcess): void;
  /** Called when the user has killed the process. */
  killed(member: MemberProcess): void;
  /** Called when the process exits unexpectedly. */
  exited(member: MemberProcess, how: string): void;
}

const program = fileURLToPath(new URL('./child.js', import.meta.url));
const waker = fileURLToPath(new URL('./waker.js', import.meta.url));
/** A member that has not shut down cleanly within this time is killed. */
const stopTimeoutMs = 15_000;

export class MemberProcess {
  readonly config: MemberConfig;
  readonly #flags: readonly string[];
  readonly #listener: MemberListener;
  #child: ChildProcess | undefined;
  /** A helper process that resumes the paused member if `quorate dev` exits. */
  #waker: ChildProcess | undefined;
  #exited: Promise<unknown> = Promise.resolve();
  state: MemberState = 'stopped';

  constructor(config: MemberConfig, flags: readonly string[], listener: MemberListener) {
    this.config = config;
    this.#flags = flags;
    this.#listener = listener;
  }

  get name(): string {
    return this.config.name;
  }

  get isAlive(): boolean {
    return this.state === 'running' || this.state === 'paused';
  }

  start(): void {
    if (this.isAlive) return;
    // The member has its own session, so Ctrl-C reaches only this process, which then stops the member cleanly.
    const child = spawn(process.execPath, [program, ...this.#flags], {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      detached: true,
      windowsHide: true,
      env: withoutServerVariables(),
    });
    this.#child = child;
    this.state = 'running';
    child.once('message', () => this.#listener.ready(this));
    for (const stream of [child.stdout, child.stderr]) {
      if (stream !== null) createInterface({ input: stream }).on('line', (line) => this.#listener.line(this, line));
    }
    this.#exited = once(child, 'exit').then(([code, signal]) => this.#onExit(child, code, signal));
  }

  /** Shuts the member down cleanly. A killed member counts as stopped afterwards, so the demo does not restart it. */
  async stop(timeoutMs = stopTimeoutMs): Promise<void> {
    if (this.state === 'killed') this.state = 'stopped';
    if (!this.isAlive) return;
    this.resume();
    this.state = 'stopped';
    if (this.#child?.connected === true) this.#child.disconnect();
    const killTimer = setTimeout(() => this.#child?.kill('SIGKILL'), timeoutMs);
    await this.#exited;
    clearTimeout(killTimer);
  }

  /** Kills the member immediately, simulating a crash. */
  async kill(): Promise<void> {
    if (!this.isAlive) return;
    this.state = 'killed';
    this.#child?.kill('SIGKILL');
    await this.#exited;
  }

  pause(): void {
    if (this.state !== 'running' || this.#child?.pid === undefined) return;
    this.state = 'paused';
    this.#child.kill('SIGSTOP');
    this.#waker = spawn(process.execPath, [waker, String(this.#child.pid)], {
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      detached: true,
    });
  }

  resume(): void {
    if (this.state !== 'paused') return;
    this.state = 'running';
    this.#child?.kill('SIGCONT');
    this.#stopWaker();
  }

  /** Disconnecting makes the waker send SIGCONT. That has no effect on a member that already runs. */
  #stopWaker(): void {
    if (this.#waker?.connected === true) this.#waker.disconnect();
    this.#waker = undefined;
  }

  #onExit(child: ChildProcess, code: unknown, signal: unknown): void {
    if (child !== this.#child) return;
    this.#child = undefined;
    this.#stopWaker();
    if (this.state === 'killed') this.#listener.killed(this);
    if (!this.isAlive) return;
    this.state = 'ended';
    this.#listener.exited(this, signal === null ? `with code ${code}` : `on ${signal}`);
  }
}

/** Removes `ETCD_*` variables, because the server rejects an option that is set by both a flag and a variable. */
function withoutServerVariables(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('ETCD_')));
}
