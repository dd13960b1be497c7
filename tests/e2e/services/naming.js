/**
 * Programs in Go and ours register instances of one service, and find each other's with the resolvers of both languages.
 * Instances are killed, paused and ended. See `tests/go/cluster/naming/main.go` for the other half.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { connect } from '../../../dist/client/index.js';
import { resolveGrpc } from '../../../dist/recipes/index.js';
import { healthCheck } from './health-check.js';

const name = 'interop/health';
const instance = fileURLToPath(new URL('instance.js', import.meta.url));
/** This only ends what would never end. */
const patienceMs = 600_000;
/** The interface for resolvers has changed between them. */
const versions = ['@grpc/grpc-js', 'grpc-js-before-1.14'];

/** A program that is spoken to in lines. */
class Partner {
  constructor(command, args) {
    this.child = spawn(command, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.ended = once(this.child, 'exit');
    this.lines = createInterface({ input: this.child.stdout })[Symbol.asyncIterator]();
  }

  async line() {
    const { value, done } = await this.lines.next();
    if (done) throw new Error(`${this.child.spawnfile} has ended`);
    return value;
  }

  async kill(signal = 'SIGKILL') {
    this.child.kill(signal);
    await this.ended;
  }
}

/** A client of `@grpc/grpc-js`. */
class Caller {
  static async with(version, etcd) {
    const grpc = await import(version);
    resolveGrpc(grpc, etcd);
    return new Caller(grpc);
  }

  constructor(grpc) {
    const Client = grpc.makeGenericClientConstructor({ check: healthCheck }, 'Health');
    this.client = new Client(`etcd:///${name}`, grpc.credentials.createInsecure());
  }

  /** Resolves to the address that has answered, or undefined after a failure. */
  call() {
    return new Promise((resolve) => {
      const call = this.client.check(Buffer.alloc(0), { deadline: Date.now() + 1_000 }, (cause) =>
        resolve(cause ? undefined : call.getPeer()),
      );
    });
  }

  /** Resolves when exactly these addresses answer, in turn. */
  async meets(addresses) {
    for (;;) {
      const answers = [];
      for (let i = 0; i < 2 * addresses.length; i++) answers.push(await this.call());
      const isEven = addresses.every((address) => answers.filter((answer) => answer === address).length === 2);
      if (isEven) return;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }
}

/** Resolves to a list of what went wrong. */
export async function naming(program, port) {
  const url = `http://127.0.0.1:${port}`;
  const etcd = connect(url);
  const go = new Partner(program, [`-endpoint=127.0.0.1:${port}`, `-service=${name}`]);
  const ours = Array.from({ length: 3 }, () => new Partner(process.execPath, [instance, url, name]));
  const callers = await Promise.all(versions.map((version) => Caller.with(version, etcd)));
  const wrongs = [];
  const all = async (what, addresses) => {
    const met = callers.map((caller) => caller.meets(addresses));
    if (go.child.stdin.writable) {
      go.child.stdin.write(`${addresses}\n`);
      met.push(go.line());
    }
    const late = new Promise((resolve) => setTimeout(resolve, patienceMs, 'late').unref());
    if ((await Promise.race([Promise.all(met), late])) === 'late') throw new Error(`not everybody sees ${what}`);
    console.log(`  ${what}: ${addresses.length} instances`);
  };
  try {
    const theirs = (await go.line()).split(',');
    const [killed, paused, ended] = await Promise.all(ours.map((each) => each.line()));
    await all('instances of both languages', [...theirs, killed, paused, ended]);
    await ours[0].kill();
    await all('that one was killed', [...theirs, paused, ended]);
    ours[1].child.kill('SIGSTOP');
    await all('that one hangs', [...theirs, ended]);
    ours[1].child.kill('SIGCONT');
    await all('that it is back', [...theirs, paused, ended]);
    for (const event of ['lost', 'returned'])
      if ((await ours[1].line()) !== event) wrongs.push(`the instance did not say that it was ${event}`);
    go.child.stdin.end();
    await go.ended;
    await all('ours alone', [paused, ended]);
  } catch (cause) {
    wrongs.push(cause.message);
  }
  for (const { client } of callers) client.close();
  await Promise.all([go, ...ours].map((each) => each.kill()));
  await etcd.close();
  return wrongs;
}
