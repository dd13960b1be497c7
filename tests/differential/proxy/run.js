/** `node tests/differential/proxy/run.js [NAME...]`: what stands in front of a cluster, beside what etcd has for it. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { goProgram } from '../../harness/programs.js';
import { tokensByUrl } from './discovery-url.js';
import { oldProxies } from './http-proxy.js';
import { commandLines, forgedRecords, movingCluster, ownEndpoint } from './tcp-gateway.js';

const work = mkdtempSync(join(tmpdir(), 'quorate-proxy-'));
for (const name of ['cluster/discovery', 'etcd-3.4']) goProgram(name);

const scenarios = {
  'gateway: command lines': commandLines,
  'gateway: a client outlives its members': movingCluster,
  'gateway: itself as an endpoint': ownEndpoint,
  'gateway: forged records': forgedRecords,
  'proxy for the v2 API': oldProxies,
  'tokens in the v2 API': tokensByUrl,
};

const wanted = process.argv.slice(2);
let passed = 0;
for (const [name, play] of Object.entries(scenarios)) {
  if (wanted.length > 0 && !wanted.includes(name)) continue;
  const began = Date.now();
  await play(work);
  console.log(`ok ${name} (${((Date.now() - began) / 1000).toFixed(1)} s)`);
  passed++;
}
rmSync(work, { recursive: true, force: true });
console.log(`proxy: ${passed} passed, 0 failed`);
process.exit(0);
