/** Runs command lines with one of the programs, and replaces what differs from server to server in their output. */
import { spawn } from 'node:child_process';
import { constants } from 'node:os';

/** A command line that takes longer hangs. */
const patienceMs = 300_000;
const prelude = 'lines() { printf "%s\\n" "$@"; }; ';

export class Shell {
  #variables;
  #endpoint;
  #url;
  #dir;
  /** Ids that the server has drawn at random. */
  #drawn = new Set();

  /** `url`: how the programs are told the endpoint. */
  constructor(programs, dir, endpoint, { url = endpoint, ...variables } = {}) {
    this.#dir = dir;
    this.#endpoint = endpoint;
    this.#url = url;
    const own = { PATH: `${programs}:${process.env.PATH}`, HOME: dir, endpoint, lease: '', member: '' };
    this.#variables = { ...own, ...variables };
  }

  /** Resolves to how the command line ended and what it printed, as text with one character for each byte. */
  async run({ line, untilLines, signal: stop }) {
    const own = line.includes('--endpoints') ? {} : { ETCDCTL_ENDPOINTS: this.#url };
    const child = spawn('bash', ['-c', prelude + line], {
      cwd: this.#dir,
      env: { ...this.#variables, ...own },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    });
    let isLate = false;
    const late = setTimeout(() => {
      isLate = true;
      process.kill(-child.pid, 'SIGKILL');
    }, patienceMs);
    const output = { stdout: '', stderr: '' };
    let isStopped = false;
    for (const name of ['stdout', 'stderr']) {
      child[name].setEncoding('latin1').on('data', (text) => {
        output[name] += text;
        if (name !== 'stdout' || isStopped || !(output.stdout.split('\n').length > untilLines)) return;
        isStopped = true;
        process.kill(-child.pid, stop);
      });
    }
    const [code, signal] = await new Promise((resolve) => child.on('close', (...how) => resolve(how)));
    clearTimeout(late);
    if (isLate) throw new Error(`this never ended: ${line}\n${output.stdout}${output.stderr}`);
    this.#remember(output.stdout);
    // Whether a shell ends by the signal that ended its last program, or reports it, depends on which of them ended first.
    const end = code ?? 128 + constants.signals[signal];
    return { end, stdout: this.#masked(output.stdout), stderr: this.#masked(output.stderr) };
  }

  #remember(stdout) {
    for (const [, what, id] of stdout.matchAll(/(lease|Member) +([0-9a-f]{1,16}) (?:granted|added)/g)) {
      this.#variables[what.toLowerCase()] = id;
      this.#drawn.add(BigInt(`0x${id}`));
    }
    for (const [, id] of stdout.matchAll(/^Added member named .* with ID ([0-9a-f]+) /gm)) {
      this.#variables.member = id;
      this.#drawn.add(BigInt(`0x${id}`));
    }
    // Keys of locks and elections end with the id of their lease.
    const inHex = [/^\w+\/([0-9a-f]{12,16})$/gm, /"member":{"ID":"([0-9a-f]+)"/g];
    for (const pattern of inHex) for (const [, id] of stdout.matchAll(pattern)) this.#drawn.add(BigInt(`0x${id}`));
    for (const [, id] of stdout.matchAll(/"ID" ?: ?(\d{14,20})/g)) this.#drawn.add(BigInt(id));
  }

  #masked(text) {
    // The port alone may be a part of another number.
    let masked = text.replaceAll(this.#endpoint, '127.0.0.1:PORT.').replaceAll(this.#dir, 'DIR');
    for (const id of this.#drawn) {
      const hex = id.toString(16);
      for (const form of [hex.padStart(16, '0'), hex, String(id), varint(id)]) masked = masked.replaceAll(form, 'ID');
    }
    return masked;
  }
}

function varint(value) {
  let text = '';
  for (let rest = value; rest > 0n; rest >>= 7n)
    text += String.fromCharCode(Number(rest & 127n) + (rest > 127n ? 128 : 0));
  return text;
}
