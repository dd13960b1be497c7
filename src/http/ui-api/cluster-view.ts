/** `/quorate/cluster`: the status that each member reports, collected by this member. */

import type { LocalLogins } from '../../auth/local-logins.js';
import { idToHex } from '../../base/ids.js';
import type { TaskQueue } from '../../base/tasks/task-queue.js';
import { jsonText } from '../../base/text/json.js';
import { AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import type { Renewers } from '../../lease/renewers.js';
import type { Quotas } from '../../quotas/quotas.js';
import type { HashCheck } from '../../repair/hashes/hash-check.js';
import type { Meter } from '../../rpc/clients/meter.js';
import { membersJson, queryMembers } from './all-members.js';
import type { ClientSources } from './client-routes.js';
import { memberView, type SampleCounts, sampleCountsOf } from './member-view.js';
import type { Recorder } from './recorder.js';
import { RepairPoller } from './repair-poller.js';
import type { SlowRequests } from './slow-requests.js';
import type { ViewDeps } from './view-deps.js';
import type { Cluster, Setting } from './views.js';
import type { VitalsReader } from './vitals-reader.js';

export const memberPath = '/quorate/member';

export interface ViewSources extends ClientSources {
  readonly recorder: Recorder;
  readonly comparison: Pick<HashCheck, 'refresh' | 'result'>;
  readonly slowRequests: SlowRequests;
  readonly renewers: Renewers;
  readonly meter: Meter;
  readonly quotas?: Quotas | undefined;
  readonly vitalsReader: VitalsReader;
  readonly localLogins: LocalLogins;
  /** This member's configuration. */
  readonly settings: readonly Setting[];
  /** Runs searches. */
  readonly taskQueue: TaskQueue;
}

/** Identical requests within this time share one response, because querying all members takes milliseconds. */
const cacheMs = 400;

export class ClusterViewCache {
  readonly #deps: ViewDeps;
  readonly #sources: ViewSources;
  readonly #repairs: RepairPoller;
  #last: { readonly query: string; readonly json: string; readonly startedMs: number } | undefined;

  constructor(deps: ViewDeps, sources: ViewSources) {
    this.#deps = deps;
    this.#sources = sources;
    this.#repairs = new RepairPoller(deps);
  }

  /** Calls `done` with the JSON text. */
  get(query: string, done: (json: string) => void): void {
    const startedMs = this.#deps.member.nowMs();
    if (this.#last?.query === query && startedMs - this.#last.startedMs < cacheMs) return done(this.#last.json);
    clusterView(this.#deps, { ...this.#sources, repairs: this.#repairs }, sampleCountsOf(query), (json) => {
      this.#last = { query, json, startedMs };
      done(json);
    });
  }
}

function clusterView(
  deps: ViewDeps,
  sources: ViewSources & { readonly repairs: RepairPoller },
  counts: SampleCounts,
  done: (json: string) => void,
): void {
  const { member, alarms, guard } = deps;
  const { comparison, repairs } = sources;
  comparison.refresh();
  const path = `${memberPath}?seconds=${counts.seconds}&minutes=${counts.minutes}&period=${counts.period}`;
  queryMembers(deps, { path }, jsonText(memberView(deps, sources, counts)), (responses) => {
    const about: Omit<Cluster, 'members' | 'access'> = {
      clusterId: idToHex(member.clusterId),
      seenFrom: idToHex(member.memberId),
      hasUsers: !guard.allowsAll,
      compared: comparison.result ?? null,
      alarms: alarms.list(AlarmType.NONE).map(({ memberId, alarm }) => ({
        member: idToHex(memberId),
        alarm: AlarmType[alarm] ?? String(alarm),
      })),
    };
    done(`${jsonText(about).slice(0, -1)},"members":${membersJson(repairs.withRepairs(responses), 'view')}}`);
  });
}
