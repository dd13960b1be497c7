/**
 * `node tests/e2e/client/faults.js [ROUNDS] [KIND] [SEED]`: our client while members are killed, hang, are cut off in one or
 * both directions, are replaced, get other certificates and forget their users' tokens. By default each fault happens
 * once, to a cluster of each kind. 200 rounds take about half an hour for each kind.
 *
 * A watch must lose and repeat nothing, nobody may believe in a lock or a lease that has ended, and an error of a write
 * must tell truly whether it may have been applied. In the end, all clients are closed, and this process must end by
 * itself.
 */
import { deepEqual } from 'node:assert/strict';
import { after, test } from 'node:test';
import { Random } from '../../../dist/base/random.js';
import { FaultStage } from './fault-stage.js';
import { FaultUsers } from './fault-users.js';

const [, , roundsGiven, kindGiven, seedGiven = `${Date.now() % 1_000_000}`] = process.argv;
const exitMsMax = 30_000;

for (const kind of kindGiven === undefined ? ['etcd', 'quorate'] : [kindGiven])
  test(`our client gets through faults of ${kind}, seed ${seedGiven}`, (t) => run(t, kind));

after(() => {
  setTimeout(() => {
    console.log(`FAILED  something keeps this process alive: ${process.getActiveResourcesInfo()}`);
    process.exit(1);
  }, exitMsMax).unref();
});

async function run(t, kind) {
  const random = new Random(Number(seedGiven));
  const stage = await FaultStage.open(t, kind);
  const users = new FaultUsers(() => stage.client(), { mayRevokeEarly: kind === 'etcd' });
  const names = Object.keys(stage.faults);
  const rounds = Number(roundsGiven ?? names.length);
  try {
    await users.begin();
    for (let round = 0; round < rounds && users.problems.length === 0; round++) {
      // Without a choice of rounds, each fault has its turn.
      const name = roundsGiven === undefined ? names[round] : random.pick(names);
      // Clients stay together with the members that have not failed.
      const at = random.oneIn(3) ? random.below(stage.members.length) : stage.busiest;
      const began = Date.now();
      await stage.faults[name](users, at);
      await stage.settle();
      console.log(`  ${kind} ${round + 1}/${rounds}: member ${at} ${name}, ${Date.now() - began} ms`);
    }
    await users.check();
  } catch (cause) {
    users.problems.push(cause.stack);
  }
  await users.close();
  const { writes, turns, leases, revokedEarly } = users;
  console.log(
    `  ${writes} writes, ${turns} turns of a lock, ${leases} leases, ${revokedEarly} of them revoked too early`,
  );
  deepEqual(users.problems.slice(0, 10), []);
}
