/** Signs up some users: `node signup.js 60`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { retry } from 'quorate/client';
import { open } from './data.js';

const { etcd, accounts, mails, signups } = open();

/** Resolves to false if the account exists. Throws `UniqueIndexError` if another one has the address. */
async function signUp(id, email) {
  const account = accounts.at(id);
  const txn = etcd
    .txn()
    .if(account.version.equals(0))
    .then(account.put({ email, isWelcomed: false }), mails.adding(id), signups.adding(1));
  const { succeeded } = await retry(() => txn.commit());
  return succeeded;
}

for (let user = 1; user <= Number(process.argv[2] ?? 10); user++) {
  await signUp(`user-${user}`, `user-${user}@example.com`);
  if (user % 10 === 0) console.log(`has signed up user ${user}`);
  await sleep(50);
}
await etcd.close();
console.log('is done');
