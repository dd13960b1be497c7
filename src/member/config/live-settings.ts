/**
 * The settings in force: those of the member's start, and the changes that an operator has made since.
 *
 * A setting has at most one change, and returns to its value at the start when that ends. Changes are neither stored
 * nor replicated, and none alters what an entry does. The host keeps them across a repair, which replaces the server.
 */
import type { Logger } from '../../base/logger.js';
import { shortDuration } from '../../base/text/go-text.js';
import { isLiveFlag } from '../../diagnosis/settings.js';
import type { Rule } from '../../quotas/rules.js';
import { type MemberOptions, requestDefaults } from './options.js';
import { type Change, flagFormats, type SettingValues } from './setting-changes.js';

export type StartSettings = Pick<MemberOptions, 'autoCompaction' | 'warningApplyMs'> & {
  readonly warningUnaryMs?: number;
};

export interface TimedChange extends Change {
  /** `Infinity` for a log level that SIGUSR2 or `/config/local/log` has set. */
  readonly endsMs: number;
}

export class LiveSettings implements SettingValues {
  logLevel: SettingValues['logLevel'] = undefined;
  autoCompaction: SettingValues['autoCompaction'] = undefined;
  warningApplyMs = 0;
  warningUnaryMs = 0;
  temporaryRules: readonly Rule[] = [];
  readonly atStart: SettingValues;
  readonly #changes = new Map<string, TimedChange>();
  readonly #log: Logger;
  #follower = (): void => {};

  constructor(start: StartSettings, log: Logger) {
    const { autoCompaction, warningApplyMs, warningUnaryMs = requestDefaults.warningUnaryMs } = start;
    this.atStart = { logLevel: log.level, autoCompaction, warningApplyMs, warningUnaryMs };
    this.#log = log;
    this.#update();
  }

  get changes(): ReadonlyMap<string, TimedChange> {
    return this.#changes;
  }

  /** Calls `follower` now and after each change. It replaces the follower of an earlier server. */
  follow(follower: () => void): void {
    this.#follower = follower;
    follower();
  }

  /** The value in force, as its flag takes it. For a client, it is the requests per second, or empty without a limit. */
  textOf(name: string): string {
    if (isLiveFlag(name)) return flagFormats[name].print(this);
    return String(this.#changes.get(name)?.rule?.requestsPerSecond ?? '');
  }

  /** `by` names the operator in the log. */
  set(change: Change, { nowMs, forMs }: { readonly nowMs: number; readonly forMs: number }, by: string): void {
    this.#replace(change.name, { ...change, endsMs: nowMs + forMs }, { for: shortDuration(forMs), by });
  }

  reset(name: string, by: string): void {
    if (this.#changes.has(name)) this.#replace(name, undefined, { by });
  }

  tick(nowMs: number): void {
    if (this.#log.level !== this.logLevel) this.#adoptLogLevel();
    if (this.#changes.size === 0) return;
    for (const { name, endsMs } of this.#changes.values()) if (nowMs >= endsMs) this.reset(name, 'timeout');
  }

  /** SIGUSR2 and `/config/local/log` set the logger's level directly. That replaces a change, and has no time limit. */
  #adoptLogLevel(): void {
    const [name, logLevel] = ['log-level', this.#log.level];
    if (logLevel === this.atStart.logLevel) this.#changes.delete(name);
    else this.#changes.set(name, { name, values: { logLevel }, endsMs: Infinity });
    this.#update();
  }

  #replace(name: string, change: TimedChange | undefined, fields: Readonly<Record<string, string>>): void {
    const from = this.textOf(name);
    if (change === undefined) this.#changes.delete(name);
    else this.#changes.set(name, change);
    this.#update();
    const message = change === undefined ? 'a changed setting has ended' : 'changed a setting';
    this.#log.warn(message, { setting: name, from, to: this.textOf(name), ...fields });
  }

  #update(): void {
    const changes = [...this.#changes.values()];
    Object.assign(this, this.atStart, ...changes.map(({ values }) => values));
    this.temporaryRules = changes.flatMap(({ rule }) => rule ?? []);
    if (this.logLevel !== undefined) this.#log.level = this.logLevel;
    this.#follower();
  }
}
