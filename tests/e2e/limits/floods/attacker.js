/** Controls an attacker's process from its parent. */
import { fork } from 'node:child_process';
import { join } from 'node:path';
import { root } from '../../../../tools/run.js';

export class Attacker {
  static async start(port, kind, name) {
    const attacker = new Attacker();
    attacker.child = fork(join(root, 'tests', 'e2e', 'limits', 'floods', 'attack.js'), [String(port), kind, name]);
    await attacker.#answer();
    return attacker;
  }

  #answer() {
    return new Promise((resolve) => this.child.once('message', resolve));
  }

  tell(word) {
    this.child.send(word);
  }

  /** Ends the attack. */
  async rest() {
    this.tell('rest');
    await this.#answer();
  }

  /** Returns what has happened to its connections so far. */
  report() {
    this.tell('report');
    return this.#answer();
  }

  /** Ends the process and with it its connections. */
  end() {
    this.child.disconnect();
  }
}
