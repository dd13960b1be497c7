/**
 * Tracks the repairs of other members. A member that is rebuilding reports no metrics, so it is queried separately.
 * That happens in the background, because most members without metrics are down. The dashboard sees the result at its
 * next poll.
 */
import { text } from '../../base/bytes.js';
import { idToHex } from '../../base/ids.js';
import { parseJson } from '../../base/json.js';
import { type RepairProgress, repairIn } from '../../diagnosis/repair.js';
import { getRequest } from '../../member/ports/peers.js';
import type { MemberAnswer } from './all-members.js';
import type { ViewedMember } from './viewed-member.js';

const answerMs = 900;
/** Older responses are stale, which happens when no dashboard has been polling. */
const validMs = 3000;

export class RepairWatch {
  readonly #parts: Pick<ViewedMember, 'member' | 'members' | 'peers'>;
  /** The latest repair progress, by hex member ID. */
  readonly #told = new Map<string, { readonly repair: RepairProgress; readonly atMs: number }>();

  constructor(parts: Pick<ViewedMember, 'member' | 'members' | 'peers'>) {
    this.#parts = parts;
  }

  /** Adds the known repair progress to `answers`, and refreshes it in the background. */
  added(answers: readonly MemberAnswer[]): readonly MemberAnswer[] {
    return answers.map((answer) => {
      const { known, json } = answer;
      if (known.state === 'answers') return answer;
      this.#ask(known.id);
      const told = this.#told.get(known.id);
      if (told === undefined || this.#parts.member.nowMs() - told.atMs > validMs) return answer;
      return { json, known: { ...known, state: 'silent', repair: told.repair } };
    });
  }

  #ask(hex: string): void {
    const { member, members, peers } = this.#parts;
    const id = members.list().find((each) => idToHex(each.id) === hex)?.id;
    if (id === undefined) return;
    peers.ask(id, getRequest('/quorate/repair', answerMs), (answer) => {
      const repair = answer?.status === 200 ? repairIn(parseJson(text(answer.body))) : undefined;
      if (repair === undefined) this.#told.delete(hex);
      else this.#told.set(hex, { repair, atMs: member.nowMs() });
    });
  }
}
