/**
 * A fleet is a group of machines or processes that report their state. Its view shows which ones have gone silent.
 *
 *     machines/reports/web-1   {"state":{"load":0.2},"atMs":1766563200000,"id":"web-1"}
 *     machines/alive/web-1     with a lease, so it disappears when the machine does
 *
 * A report outlives its machine, so that missing machines remain visible.
 */

import { checkNoOptions } from '../../base/call-options.js';
import { type Limits, type Namespace, retry, signalOf } from '../../client/index.js';
import { markTimeoutAmbiguous } from '../error-context.js';
import { checkJoinOptions, checkViewOptions } from '../mistyped-options.js';
import { checkedName } from '../names.js';
import { Presence, type PresenceOptions } from '../presence/presence.js';
import type { RosterOptions } from '../presence/roster.js';
import { FleetView } from './fleet-view.js';
import { Heartbeat } from './heartbeat.js';

/** Options for `Fleet.join`. */
export interface JoinOptions extends PresenceOptions {
  /** The interval between reports. Default: 30 seconds. */
  readonly everySeconds?: number | undefined;
}

/** A group of machines that each report their state periodically, as returned by `fleet`. */
export class Fleet<State> {
  readonly #keys: Namespace;

  constructor(etcd: Namespace, name: string) {
    this.#keys = etcd.namespace(`${name}/`);
  }

  /**
   * Adds this machine to the fleet, and starts to report its state, which it gets by calling your function `state`. The
   * first report is sent immediately, and further ones every 30 seconds by default. If the machine fails, other clients
   * notice within the time that the option `ttlSeconds` sets, regardless of the report interval.
   */
  async join(id: string, state: () => State | Promise<State>, options: JoinOptions = {}): Promise<Heartbeat<State>> {
    checkJoinOptions(options);
    const { everySeconds = 30, ttlSeconds } = options;
    const signal = signalOf(options);
    const name = checkedName(id, 'the id of a machine');
    if (!(everySeconds > 0)) throw new TypeError(`everySeconds must be greater than 0, not ${everySeconds}`);
    const reports = this.#keys.namespace('reports/');
    const presence = await Presence.begin(this.#keys, {
      ttlSeconds,
      signal,
      key: `alive/${name}`,
      value: '',
      encode: String,
    });
    const isAlive = this.#keys.at(`alive/${name}`).version.greaterThan(0);
    const heartbeat = new Heartbeat({ id: name, reports, presence, isAlive, everyMs: everySeconds * 1000, state });
    try {
      await markTimeoutAmbiguous(retry(() => heartbeat.report({ signal }), signal));
      signal?.throwIfAborted();
    } catch (cause) {
      heartbeat.leave().catch(() => {});
      throw cause;
    }
    return heartbeat;
  }

  /** Removes a machine from the fleet. Use it for a machine that has gone silent and will not come back. */
  async remove(id: string, limits: Limits = {}): Promise<void> {
    await this.#keys.delete(`reports/${checkedName(id, 'the id of a machine')}`, limits);
  }

  /** Returns a live view of all machines. */
  view(options: RosterOptions = {}): FleetView<State> {
    checkViewOptions(options);
    return new FleetView(this.#keys, options);
  }
}

/**
 * Returns the fleet with this name.
 *
 *     const machines = fleet<{ load: number }>(etcd, 'machines');
 *     await using heartbeat = await machines.join(hostname(), () => ({ load: loadavg()[0] ?? 0 }));
 *
 *     using view = machines.view();
 *     view.on('change', ({ id, isSilent }) => isSilent && console.log(`${id} is silent`));
 */
export function fleet<State>(etcd: Namespace, name: string): Fleet<State>;
export function fleet<State>(etcd: Namespace, name: string, unexpected: object = {}): Fleet<State> {
  checkNoOptions(unexpected);
  return new Fleet(etcd, checkedName(name, 'the name of a fleet'));
}
