/** Keeps a member leaderless by showing Raft a higher term on every tick, as if another member were campaigning. */
import { noMember } from '../base/ids.js';
import type { Server } from '../server/server.js';

export class Leaderless {
  readonly #server: Server;
  #isActive = false;

  constructor(server: Server) {
    this.#server = server;
    server.scheduler.add({ run: () => this.#isActive && this.#forceStepDown() });
  }

  start(): void {
    this.#isActive = true;
    this.#forceStepDown();
    // End the turn now, so that the very next request finds no leader.
    this.#server.assembled.member.endTurn();
  }

  end(): void {
    this.#isActive = false;
    this.#server.assembled.loop.campaign();
  }

  #forceStepDown(): void {
    const { raft } = this.#server.assembled.node;
    raft.becomeFollower(raft.term + 1, noMember);
  }
}
