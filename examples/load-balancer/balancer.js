/** Passes connections on to the instances of the service `shop`, to the one that has the fewest. */
import { once } from 'node:events';
import { connect as connectTo, createServer } from 'node:net';
import { pipeline } from 'node:stream/promises';
import { connect } from 'quorate/client';
import { leastCalls, service } from 'quorate/recipes';

const etcd = connect(process.env.ETCD ?? 'http://127.0.0.1:2379');
const instances = service(etcd, 'shop').instances({ balance: leastCalls() });

async function pass(client, { address }) {
  const [host, port] = address.split(':');
  const instance = connectTo({ host, port: Number(port) });
  await once(instance, 'connect');
  await Promise.all([pipeline(client, instance), pipeline(instance, client)]);
}

const server = createServer({ allowHalfOpen: true }, (client) => {
  // Without a listener, a client that hangs up early would end this program.
  client.on('error', () => {});
  // An instance that has just died is in the registry for a few more seconds.
  const retryIf = (cause) => cause.syscall === 'connect';
  instances.use((instance) => pass(client, instance), { retryIf }).catch(() => client.destroy());
});

await instances.waitFor();
server.listen(Number(process.argv[2] ?? 8080), '127.0.0.1');
await once(server, 'listening');
console.log(`listens on port ${server.address().port}`);

await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
server.close();
await once(server, 'close');
instances.close();
await etcd.close();
