/** Takes a member's leader away: in each tick, raft sees a later term, as if another member asked for votes. */
import { noMember } from '../base/ids.js';
import type { Server } from '../server/server.js';

export class Leaderless {
  readonly #server: Server;
  #isWanted = false;

  constructor(server: Server) {
    this.#server = server;
    server.assembled.member.onTick(() => {
      if (this.#isWanted) this.#depose();
    });
  }

  begin(): void {
    this.#isWanted = true;
    this.#depose();
    // From now on, requests find no leader.
    this.#server.assembled.member.endTurn();
  }

  end(): void {
    this.#isWanted = false;
    this.#server.assembled.member.campaign();
  }

  #depose(): void {
    const { raft } = this.#server.assembled.member.node;
    raft.becomeFollower(raft.term + 1, noMember);
  }
}
