/**
 * Reorders and delays the responses on the proxy's upstream watch streams, as etcd may.
 *
 * etcd confirms watches through one queue, and sends events and progress through another, so a confirmation can
 * overtake earlier progress. While it slowly catches a watch up, it drops the progress requests of that stream.
 */
import type { CallOptions, StreamEvents } from '../../client/caller.js';
import { Channel } from '../../client/channel/channel.js';
import { type WatchResponse, watchService } from '../../gen/api.js';
import type { Deployment } from './deployment.js';

const queuedMsMax = 40;
const catchUpMs = 700;

export function emulateEtcdOrder(deployment: Deployment): void {
  const { open } = Channel.prototype;
  deployment.runtime.replace(Channel.prototype, {
    open(method: typeof watchService.watch, events: StreamEvents<WatchResponse>, options?: CallOptions) {
      // Only the proxy passes a token with each call.
      const isUpstream = method.path === watchService.watch.path && options?.token !== undefined;
      return Reflect.apply(open, this, [method, isUpstream ? reordered(deployment, events) : events, options]);
    },
  });
}

function reordered(deployment: Deployment, events: StreamEvents<WatchResponse>): StreamEvents<WatchResponse> {
  const random = deployment.random.fork();
  const watches = new Map<number, { readonly createdRev: number; behindUntilMs: number }>();
  let queuedUntilMs = 0;
  const message = (response: WatchResponse): void => {
    const { nowMs } = deployment;
    const { watchId, header, created, canceled, compactRevision } = response;
    if (created) watches.set(watchId, { createdRev: header?.revision ?? 0, behindUntilMs: 0 });
    if (created || (canceled && compactRevision === 0)) return events.message(response);
    const watch = watches.get(watchId);
    if (watch === undefined && [...watches.values()].some(({ behindUntilMs }) => behindUntilMs > nowMs)) return;
    queuedUntilMs = Math.max(queuedUntilMs + 0.001, nowMs + 1 + random.below(queuedMsMax));
    let dueMs = queuedUntilMs;
    if (watch !== undefined) {
      const isOld = (response.events[0]?.kv?.modRevision ?? Number.POSITIVE_INFINITY) <= watch.createdRev;
      if (isOld || watch.behindUntilMs > nowMs)
        dueMs = watch.behindUntilMs = Math.max(dueMs, watch.behindUntilMs + 0.001, isOld ? nowMs + catchUpMs : 0);
    }
    deployment.runtime.current.after(dueMs - nowMs, () => events.message(response));
  };
  return { message, ended: (error) => events.ended(error), silent: (isAlive) => events.silent?.(isAlive) };
}
