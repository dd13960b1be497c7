/**
 * `node tests/browser/dashboard/run.js [--shots DIR] [--only PATTERN] [--keys N]`: uses the dashboard in a real browser, on a cluster of
 * three members with users, and attacks it there. Then it breaks another cluster, and reads what the page says. With
 * `--shots`, it leaves pictures of the pages in both themes. `--keys 1000000` gives the operator's round a large cluster.
 */

import { parseArgs } from 'node:util';
import { seededPart } from '../../../tools/test/seeded-part.ts';
import { openBrowser } from '../../harness/browser.js';
import { attacks } from './attacks.js';
import { audits } from './audits.js';
import { clientOf, startCluster } from './cluster.js';
import { commands } from './console.js';
import { demos } from './demo.js';
import { edits } from './edits.js';
import { keys } from './keys.js';
import { pages } from './pages.js';
import { rounds } from './round.js';
import { transfers } from './transfers.js';
import { TroubledCluster } from './troubled-cluster.js';
import { troubles } from './troubles.js';
import { unusualInput } from './unusual-input.js';

const { values } = parseArgs({
  options: {
    shots: { type: 'string' },
    only: { type: 'string', default: '' },
    keys: { type: 'string', default: '25000' },
  },
});
/** Each makes the data that it needs, so any of them can run alone. One of `pages` kills a member for a while. */
const visits = { ...keys, ...edits, ...transfers, ...unusualInput, ...commands, ...pages };
const strange = 'evil.example';
/** On a busy machine, members with the usual times would change their leader, and writes would fail. */
const calm = ['--heartbeat-interval=100', '--election-timeout=5000', '--auth-token-ttl=86400'];
const chosen = (checks) => seededPart(Object.entries(checks).filter(([name]) => new RegExp(values.only).test(name)));
let [passed, failed] = [0, 0];

async function run(checks, given) {
  for (const [name, check] of checks) {
    try {
      await check(given);
      passed++;
      console.log(`ok      ${name}`);
    } catch (cause) {
      failed++;
      console.log(`FAILED  ${name}\n    ${String(cause?.stack ?? cause).replaceAll('\n', '\n    ')}`);
    }
  }
}

async function visit(checks, browser) {
  const [cluster, lone] = await Promise.all([
    startCluster(3, ['--auth', '--', ...calm]),
    startCluster(1, ['--', '--quota-backend-bytes=4000000']),
  ]);
  const root = await clientOf(cluster.url, 'root');
  await run(checks, { cluster, lone, browser, root, strange, shots: values.shots });
  await Promise.all([cluster.stop(), lone.stop()]);
}

async function trouble(checks, browser) {
  const troubled = await TroubledCluster.start(calm);
  await run(checks, { troubled, browser, shots: values.shots, keyCount: Number(values.keys) });
  await troubled.stop();
}

const browser = await openBrowser([strange]);
const visited = chosen({ ...attacks, ...audits, ...visits });
if (visited.length > 0) await visit(visited, browser);
for (const checks of [rounds, troubles].map(chosen)) if (checks.length > 0) await trouble(checks, browser);
if (chosen(demos).length > 0) {
  const demo = await startCluster(3, ['--demo']);
  await run(chosen(demos), { demo, browser, shots: values.shots });
  await demo.stop();
}
await browser.close();
console.log(`dashboard: ${passed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);
