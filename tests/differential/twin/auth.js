/**
 * `node tests/differential/twin/auth.js [FLAGS of the twin]`: runs the same seeded requests of many users against a real etcd and a
 * Quorate server, while users, roles and permissions change. One pair of servers has simple tokens, the other signed ones.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compare, newPorts, serve } from './programs.js';

const work = mkdtempSync(join(tmpdir(), 'quorate-auth-twin-'));
const secret = join(work, 'secret');
writeFileSync(secret, 'both servers sign with this');

async function areAlike(name, tokens) {
  // The ids are derived from the peer URL, so it must be the same for both servers.
  const alike = { flags: [`--auth-token=${tokens}`], advertisedPeer: 'http://127.0.0.1:2380' };
  const start = async (kind) => serve(kind, { ...alike, dir: join(work, kind + name), ...(await newPorts()) });
  const [etcd, quorate] = await Promise.all([start('etcd'), start('quorate')]);
  const flags = ['-auth', '-sequences=400', `-etcd=${etcd.endpoint}`, `-quorate=${quorate.endpoint}`];
  const result = await compare(flags);
  await Promise.all([etcd.stop(), quorate.stop()]);
  return result;
}

const results = await Promise.all([
  areAlike('-simple', 'simple'),
  areAlike('-signed', `jwt,sign-method=HS256,priv-key=${secret}`),
]);
rmSync(work, { recursive: true, force: true });
process.exit(results.every(Boolean) ? 0 : 1);
