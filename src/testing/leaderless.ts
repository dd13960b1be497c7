/** Keeps a member leaderless by showing Raft a higher term on every tick, as if another member were campaigning. */
import { noMember } from '../base/ids.js';
import type { Server } from '../server/server.js';

export class Leaderless {
  readonly #server: Server;
  #isWanted = false;

  constructor(server: Server) {
    this.#server = server;
    server.scheduler.add({ run: () => this.#isWanted && this.#depose() });
  }

  begin(): void {
    this.#isWanted = true;
    this.#depose();
    // End the turn now, so that the very next request finds no leader.
    this.#server.assembled.member.endTurn();
  }

  end(): void {
    this.#isWanted = false;
    this.#server.assembled.loop.campaign();
  }

  #depose(): void {
    const { raft } = this.#server.assembled.node;
    raft.becomeFollower(raft.term + 1, noMember);
  }
}
