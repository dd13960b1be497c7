// `node certificates.mjs SETTINGS` prints who is served by a member that demands certificates. SETTINGS is JSON.
import { startMember } from 'quorate';
import { connect } from 'quorate/client';

const { server, clients } = JSON.parse(process.argv[2]);
const member = await startMember({ tls: server });
for (const [name, { tls, serverName }] of Object.entries(clients)) {
  const etcd = connect(member.clientUrl, { tls, serverName });
  const outcome = await etcd.get('a', { timeoutMs: name === 'known' ? 120_000 : 1000 }).then(
    () => 'served',
    () => 'refused',
  );
  console.log(name, outcome);
  await etcd.close();
}
await member.close();
