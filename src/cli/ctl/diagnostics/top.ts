/** `quoratectl top`: a live view of the cluster in the terminal. */

import { performance } from 'node:perf_hooks';
import { setTimeout } from 'node:timers/promises';
import { visibleJson } from '../../../base/text/visible-text.js';
import type { Member } from '../../../gen/api.js';
import { raise } from '../../../host/process/signals.js';
import type { Command } from '../../command-tree.js';
import { interruptSignal } from '../concurrency/interruption.js';
import { connectionFlagsOf } from '../context/connection-flags.js';
import { badArguments } from '../failure.js';
import { groups } from '../groups.js';
import { QuorateApi } from '../quorate-api.js';
import { inSession, type Session } from '../session.js';
import { clientCertificateExpirations } from './expirations.js';
import { type Sample, topJson } from './figures.js';
import { colorize, renderFrame } from './frame.js';
import { fetchMemberInfo, findMembers, type MemberInfo, refreshMembers, responsiveEndpoints } from './member-info.js';
import { MetricsCollector } from './metrics-collector.js';
import { readUsage } from './usage-text.js';

const intervalMs = 1_000;
const samplesMax = 60;
const enterAltScreen = '\x1b[?1049h\x1b[?25l';
const leaveAltScreen = '\x1b[?25h\x1b[?1049l';
const home = '\x1b[H';
const clearRest = '\x1b[K';
const clearBelow = '\x1b[J';

export const topCommand: Command = {
  use: 'top',
  short: 'Shows live cluster status: leader, lag, rates, latencies',
  long: `Shows live cluster status: the leader, each member's lag, the write rate, response times, and the busiest clients and prefixes.

Press 'q' or Ctrl-C to quit. Without a terminal, or with -w json, it prints the state once.`,
  group: groups.maintenance,
  isExtension: true,
  flags: [],
  run: inSession(async (session) => {
    if (session.args.length > 0) throw badArguments('top takes no arguments');
    session.configure();
    const { format } = session;
    if (format === 'fields' || format === 'protobuf')
      throw badArguments('top supports the output formats simple, table and json');
    const poller = new Poller(session, await findMembers(session, intervalMs));
    await poller.poll();
    if (process.stdout.isTTY && format !== 'json') return runLive(session, poller);
    await pause(interruptSignal());
    await poller.poll();
    const addFlags = connectionFlagsOf(session);
    if (format === 'json') return session.print(`${visibleJson(JSON.stringify(topJson(poller.samples, addFlags)))}\n`);
    session.print(colorize(renderFrame(poller.samples, undefined, addFlags)).map((line) => `${line}\n`));
  }),
};

/** Polls the members, without blocking on unresponsive ones. */
class Poller {
  readonly #session: Session;
  #members: readonly Member[];
  readonly #collector: MetricsCollector;
  #ownCertificates: Sample['ownCertificates'];
  #api: QuorateApi | undefined;
  #usage: Sample['usage'];
  #nextUsagePollMs = 0;
  readonly #lastResponseMs = new Map<bigint, number>();
  /** The samples of the last minute. */
  readonly samples: Sample[] = [];

  constructor(session: Session, members: readonly Member[]) {
    this.#session = session;
    this.#members = members;
    this.#collector = new MetricsCollector(session, intervalMs);
  }

  async poll(): Promise<void> {
    const known = this.#members;
    void this.#refreshMembers();
    const isRepeated = this.samples.length > 0;
    // Double the timeout for the first poll, which also has to connect.
    const found = await fetchMemberInfo(this.#session, known, isRepeated ? intervalMs : 2 * intervalMs, { isRepeated });
    const usage = this.#readUsage(found);
    const members = await this.#collector.collect(found);
    this.#ownCertificates ??= await clientCertificateExpirations(this.#session);
    await Promise.race([usage, setTimeout(intervalMs / 2, undefined, { ref: false })]);
    const atMs = performance.now();
    for (const { id, status } of members)
      if (status !== undefined || !this.#lastResponseMs.has(id)) this.#lastResponseMs.set(id, atMs);
    this.samples.push({
      atMs,
      members,
      usage: this.#usage,
      ownCertificates: this.#ownCertificates,
      lastResponseMs: new Map(this.#lastResponseMs),
    });
    if (this.samples.length > samplesMax) this.samples.shift();
  }

  /** Refreshes the usage statistics. It backs off after an error, because each denied request triggers a costly login. */
  async #readUsage(members: readonly MemberInfo[]): Promise<void> {
    if (performance.now() < this.#nextUsagePollMs) return;
    this.#nextUsagePollMs = Infinity;
    if (this.#api === undefined || typeof this.#usage === 'string')
      this.#api = new QuorateApi(this.#session, 'usage statistics', responsiveEndpoints(members));
    this.#usage = await readUsage(this.#api, 2 * intervalMs);
    this.#nextUsagePollMs = typeof this.#usage === 'string' ? performance.now() + 10 * intervalMs : 0;
  }

  async #refreshMembers(): Promise<void> {
    const known = this.#members;
    this.#members = await refreshMembers(this.#session, known, intervalMs).catch(() => known);
  }
}

async function runLive(session: Session, poller: Poller): Promise<void> {
  const signal = interruptSignal();
  const { stdin: keys, stdout } = process;
  if (keys.isTTY) {
    keys
      .setRawMode(true)
      .resume()
      .on('data', (typed: Buffer) => {
        // In raw mode, Ctrl-C arrives as input instead of raising SIGINT.
        if (['q', '\u0003'].includes(typed.toString())) raise('SIGINT');
      });
  }
  const draw = () => {
    const frame = renderFrame(poller.samples, stdout.columns || undefined, connectionFlagsOf(session));
    const lines = colorize(frame).slice(0, (stdout.rows || 24) - 1);
    session.print([home, ...lines.map((line) => `${line}${clearRest}\n`), clearBelow]);
  };
  session.print(enterAltScreen);
  stdout.on('resize', draw);
  try {
    while (!signal.aborted) {
      draw();
      await Promise.all([pause(signal), poller.poll()]);
    }
  } finally {
    stdout.off('resize', draw);
    session.print(leaveAltScreen);
    if (keys.isTTY) keys.setRawMode(false).destroy();
  }
}

const pause = (signal: AbortSignal): Promise<void> => setTimeout(intervalMs, undefined, { signal }).catch(() => {});
