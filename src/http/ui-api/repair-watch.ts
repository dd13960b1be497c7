/**
 * Follows the repairs of other members. One that rebuilds its data has no metrics to tell, so it is asked apart. Nobody waits
 * for that answer, because most members without metrics are down: the page gets it with its next question.
 */
import { text } from '../../base/bytes.js';
import { idToHex } from '../../base/ids.js';
import { parseJson } from '../../base/json.js';
import { type RepairProgress, repairIn } from '../../diagnosis/repair.js';
import type { Assembled } from '../../member/assembly.js';
import { getRequest } from '../../member/peers.js';
import type { MemberAnswer } from './all-members.js';

const answerMs = 900;
/** An answer from before nobody looked says nothing about now. */
const validMs = 3000;

export class RepairWatch {
  readonly #assembled: Pick<Assembled, 'member' | 'members' | 'peers'>;
  /** By the id of the member in hex. */
  readonly #told = new Map<string, { readonly repair: RepairProgress; readonly atMs: number }>();

  constructor(assembled: Pick<Assembled, 'member' | 'members' | 'peers'>) {
    this.#assembled = assembled;
  }

  /** Adds what is known of repairs, and asks again. */
  added(answers: readonly MemberAnswer[]): readonly MemberAnswer[] {
    return answers.map((answer) => {
      const { known, json } = answer;
      if (known.state === 'answers') return answer;
      this.#ask(known.id);
      const told = this.#told.get(known.id);
      if (told === undefined || this.#assembled.member.nowMs() - told.atMs > validMs) return answer;
      return { json, known: { ...known, state: 'silent', repair: told.repair } };
    });
  }

  #ask(hex: string): void {
    const { member, members, peers } = this.#assembled;
    const id = members.list().find((each) => idToHex(each.id) === hex)?.id;
    if (id === undefined) return;
    peers.ask(id, getRequest('/quorate/repair', answerMs), (answer) => {
      const repair = answer?.status === 200 ? repairIn(parseJson(text(answer.body))) : undefined;
      if (repair === undefined) this.#told.delete(hex);
      else this.#told.set(hex, { repair, atMs: member.nowMs() });
    });
  }
}
