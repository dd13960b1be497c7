/**
 * `node tests/differential/v2/run.js [--seed 1] [--requests 1500]`
 *
 * Sends the same requests to the v2 APIs of an etcd 3.4 and a Quorate member, and compares status, headers and bodies.
 * Both begin empty, so that all indexes are equal, too. Also runs the recipes of `docs/reference/v2.md` and programs with python-etcd
 * on both, and adds a current Go etcd, which has no v2 API, to a cluster that uses it.
 */
import { parseArgs } from 'node:util';
import { Random } from '../../../dist/base/random.js';
import { startMember } from '../../harness/member.js';
import { processScope, tempDir } from '../../harness/scope.js';
import { sameIds } from '../twin/members.js';
import { ask } from './client.js';
import { difference } from './compare.js';
import { growth, scrape } from './metrics.js';
import { joinGoMember, startGoFounderLate } from './mixed.js';
import { tryPython } from './python.js';
import { tryRecipes } from './recipes.js';
import { drawRequest } from './requests.js';
import { authRows, rows } from './rows.js';
import { watches } from './watches.js';

const { values: options } = parseArgs({
  options: { seed: { type: 'string', default: '1' }, requests: { type: 'string', default: '1500' } },
});

const work = tempDir(processScope);
const start = (program) => startMember(processScope, { ...sameIds, program, flags: ['--enable-v2'] });
const [etcd, quorate] = await Promise.all([start('etcd-3.4'), start('quorate')]);

let passed = 0;
let failed = 0;
/** The last index that both stores reached. */
let index = 0;

function judgeMixed(name, holds) {
  if (holds) passed++;
  else {
    failed++;
    console.log(`FAILED with a Go member: ${name}`);
  }
}

// These clusters have nothing to do with the other servers, so they need not wait for them.
const mixed = joinGoMember(judgeMixed).then(() => startGoFounderLate(judgeMixed));

function judge(name, one, other, isSorted) {
  const found = difference(one, other, isSorted);
  if (found === undefined) passed++;
  else {
    failed++;
    console.log(`DIFFERENCE ${name}${found}`);
  }
}

async function compare(request) {
  const [one, other] = await Promise.all([ask(etcd.port, request), ask(quorate.port, request)]);
  const { method = 'GET', path, form = '', isSorted = false, as = 'nobody' } = request;
  judge(`${method} ${path} ${form} by ${as}`, one, other, isSorted);
  index = Number(one.headers['x-etcd-index'] ?? index);
}

/** Compares two texts that a program has printed. */
function judgeText(name, one, other) {
  if (one === other) passed++;
  else {
    failed++;
    console.log(`DIFFERENCE ${name}\n    etcd:    ${one}\n    Quorate: ${other}`);
  }
}

// The first requests, because the printed indexes are those of a new store.
for (const { program, port } of [etcd, quorate]) {
  tryRecipes(port, (command, printed, found) => {
    if (found === printed) passed++;
    else {
      failed++;
      console.log(
        `DIFFERENCE docs/reference/v2.md on ${program}: ${command}\n    printed: ${printed}\n    found:   ${found}`,
      );
    }
  });
}
console.log(`recipes: ${passed} passed, ${failed} failed`);
const ports = [etcd.port, quorate.port];
const counted = await Promise.all(ports.map(scrape));
for (const row of rows) await compare(typeof row === 'function' ? row(index) : row);
const [theirs, ours] = (await Promise.all(ports.map(scrape))).map((after, i) => growth(counted[i], after));
judge('metrics of these requests', { headers: {}, body: theirs }, { headers: {}, body: ours });
console.log(`rules: ${passed} passed, ${failed} failed`);
// Once the indexes differ, everything does.
if (failed === 0) await watches({ ports, compare, judge, index: () => index });
console.log(`with watches: ${passed} passed, ${failed} failed`);
if (failed === 0) for (const row of authRows) await compare(row);
console.log(`with users: ${passed} passed, ${failed} failed`);
const random = new Random(Number(options.seed));
for (let i = 0; i < Number(options.requests) && failed < 20; i++) await compare(drawRequest(random, index));
await compare({ path: '/v2/keys/?recursive=true&sorted=true', isSorted: true });
// The programs block this process, so nothing else may wait for something in the meantime.
await mixed;
if (failed === 0)
  tryPython([etcd.port, quorate.port], work, (name, ...lines) => judgeText(`python-etcd: ${name}`, ...lines));

await Promise.all([etcd.stop(), quorate.stop()]);
console.log(`v2: ${passed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);
