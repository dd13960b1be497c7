/** A process of `main.go`: a peer built from etcd's own rafthttp. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { goProgram } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';

export class GoPeer {
  /** Received messages in hex, and all other lines of output. */
  received = [];
  told = [];
  log = '';
  #process;
  #url;

  constructor(t, id, cluster) {
    this.dir = tempDir(t);
    this.#process = spawn(goProgram('peers'), [id.toString(16), cluster.toString(16), this.dir], { stdio: 'pipe' });
    defer(t, () => this.stop());
    this.#process.stderr.on('data', (chunk) => {
      this.log += chunk;
    });
    this.#url = new Promise((resolve) => {
      createInterface({ input: this.#process.stdout }).on('line', (line) => {
        const [word, rest] = [line.slice(0, line.indexOf(' ')), line.slice(line.indexOf(' ') + 1)];
        if (word === 'url') resolve(rest);
        else if (word === 'received') this.received.push(rest);
        else this.told.push(line);
      });
    });
  }

  url() {
    return this.#url;
  }

  tell(...words) {
    this.#process.stdin.write(`${words.join(' ')}\n`);
  }

  stop() {
    this.#process.kill('SIGKILL');
  }
}
