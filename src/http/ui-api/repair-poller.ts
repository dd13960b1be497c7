/**
 * Tracks the repairs of other members. A member that is rebuilding reports no metrics, so it is queried separately.
 * That happens in the background, because most members without metrics are down. The dashboard sees the result at its
 * next poll.
 */
import { text } from '../../base/bytes.js';
import { idToHex } from '../../base/ids.js';
import { parseJson } from '../../base/text/json.js';
import { parseRepair, type RepairProgress } from '../../diagnosis/repair.js';
import { getRequest } from '../../member/ports/peers.js';
import type { MemberResponse } from './all-members.js';
import type { ViewDeps } from './view-deps.js';

const timeoutMs = 900;
/** Cached progress expires after this long. It goes stale when no dashboard is polling. */
const cacheTtlMs = 3000;

export class RepairPoller {
  readonly #deps: Pick<ViewDeps, 'member' | 'members' | 'peers'>;
  /** The latest repair progress, by hex member ID. */
  readonly #progress = new Map<string, { readonly repair: RepairProgress; readonly atMs: number }>();

  constructor(deps: Pick<ViewDeps, 'member' | 'members' | 'peers'>) {
    this.#deps = deps;
  }

  /** Adds the known repair progress to `responses`, and refreshes it in the background. */
  withRepairs(responses: readonly MemberResponse[]): readonly MemberResponse[] {
    return responses.map((response) => {
      const { info, json } = response;
      if (info.state === 'answers') return response;
      this.#query(info.id);
      const cached = this.#progress.get(info.id);
      if (cached === undefined || this.#deps.member.nowMs() - cached.atMs > cacheTtlMs) return response;
      return { json, info: { ...info, state: 'silent', repair: cached.repair } };
    });
  }

  #query(hex: string): void {
    const { member, members, peers } = this.#deps;
    const id = members.list().find((each) => idToHex(each.id) === hex)?.id;
    if (id === undefined) return;
    peers.request(id, getRequest('/quorate/repair', timeoutMs), (response) => {
      const repair = response?.status === 200 ? parseRepair(parseJson(text(response.body))) : undefined;
      if (repair === undefined) this.#progress.delete(hex);
      else this.#progress.set(hex, { repair, atMs: member.nowMs() });
    });
  }
}
