/** The context of a running v2 command: its arguments, flags, cluster connection and output. */
import { parseBoolean, parseDurationMs, parseInteger } from '../../base/text/go-text.js';
import { timerDelayMs } from '../../base/timers/timer-limit.js';
import type { CommandFlag, Output } from '../command-tree.js';
import type { Cluster, SendOptions } from './client/cluster.js';
import type { ApiRequest, Reply } from './client/exchange.js';
import type { GivenFlags } from './command-line/read-flags.js';
import { openCluster } from './connect.js';

const int64 = { min: -(2n ** 63n), max: 2n ** 63n - 1n };

export class Session {
  readonly args: readonly string[];
  readonly output: Output;
  readonly #flags: readonly CommandFlag[];
  readonly #given: GivenFlags;
  #cluster: Promise<Cluster> | undefined;

  constructor(args: readonly string[], flags: readonly CommandFlag[], given: GivenFlags, output: Output) {
    this.args = args;
    this.output = output;
    this.#flags = flags;
    this.#given = given;
  }

  /** All values of a flag that may be repeated. */
  texts(flag: string): readonly string[] {
    return this.#given.get(flag) ?? [];
  }

  text(flag: string): string {
    return this.texts(flag).at(-1) ?? this.#flags.find(({ name }) => name === flag)?.fallback ?? '';
  }

  isOn(flag: string): boolean {
    return parseBoolean(this.text(flag)) === true;
  }

  number(flag: string): number {
    const read = parseInteger(this.text(flag), int64);
    return read.ok ? read.value : 0;
  }

  durationMs(flag: string): number {
    return parseDurationMs(this.text(flag)) ?? 0;
  }

  get format(): string {
    return this.text('output');
  }

  cluster(): Promise<Cluster> {
    this.#cluster ??= openCluster(this);
    return this.#cluster;
  }

  /** Sends a request with `--total-timeout` as its deadline. */
  async send(apiRequest: ApiRequest, options: SendOptions = {}): Promise<Reply> {
    const cluster = await this.cluster();
    return cluster.send(apiRequest, { signal: this.timeoutSignal(), ...options });
  }

  timeoutSignal(): AbortSignal {
    const ms = this.durationMs('total-timeout');
    return ms > 0 ? AbortSignal.timeout(timerDelayMs(ms)) : AbortSignal.abort();
  }

  print(line: string): void {
    this.output.out(`${line}\n`);
  }
}
