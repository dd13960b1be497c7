/** `node examples/signup/demo.js`: users sign up while a mailer and two members are killed. */
import { setTimeout as sleep } from 'node:timers/promises';
import { retry } from 'quorate/client';
import { Stage } from '../stage.js';
import { open } from './data.js';
import { startMembers } from './members.js';

const users = 60;
// The members of your own cluster are not killed.
const members = process.env.ETCD === undefined ? await startMembers() : [];
process.env.ETCD ??= members.map(({ url }) => url).join();
const stage = await Stage.open(import.meta.dirname);
const { etcd, accounts, mails, signups, sent } = open();
await retry(() => accounts.buildIndexes(), { timeoutMs: 120_000 });

async function leads({ url }) {
  const { memberId, leaderId } = await retry(() => etcd.maintenance.status({ endpoint: url }));
  return memberId === leaderId;
}

async function killAndRestart(member, name) {
  if (member === undefined) return;
  await member.kill();
  console.log(`${name} was killed`);
  member.start();
}

const leader = members[Math.max(0, (await Promise.all(members.map(leads))).indexOf(true))];
const mailers = [1, 2].map((i) => stage.start(`mailer ${i}`, 'mailer.js'));
const sites = [1, 2].map((i) => stage.start(`site ${i}`, 'signup.js', users));
await sites[0].says('user 10');
await mailers[0].end('SIGKILL');
console.log('mailer 1 was killed');
await sites[0].says('user 20');
await killAndRestart(leader, 'the leader');
await sites[0].says('user 40');
await killAndRestart(
  members.find((member) => member !== leader),
  'another member',
);
await Promise.all(sites.map((site) => site.says('is done')));

const isOpen = ({ ready, delayed, running }) => ready + delayed + running > 0;
while (isOpen(await retry(() => mails.counts()))) await sleep(100);
const counts = await retry(() =>
  Promise.all([accounts.count(), signups.get(), sent.get(), accounts.countBy('isWelcomed', true)]),
);
console.log(`${counts[0]} accounts, ${counts[1]} counted, ${counts[2]} mails done`);
if (counts.some((count) => count !== users)) process.exitCode = 1;

await stage.close();
await retry(() => etcd.delete({ prefix: '' }));
await etcd.close();
await Promise.all(members.map((member) => member.kill()));
