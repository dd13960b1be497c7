/** Sends the welcome mails. Start as many as you like. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { open } from './data.js';

const { etcd, accounts, mails, sent } = open();

async function welcome(mail) {
  const { key, value } = await accounts.get(mail.text());
  await sleep(100, undefined, { signal: mail.signal }); // A real program would send the mail here.
  await mail.done(accounts.at(key).put({ ...value, isWelcomed: true }), sent.adding(1));
}

const worker = mails.work(welcome, { concurrency: 4, attempts: 10, ttlSeconds: 5 });
await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
await worker.close();
await etcd.close();
