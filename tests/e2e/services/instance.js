/**
 * `node instance.js URL SERVICE`: an instance of a gRPC service, which registers itself and prints its address.
 *
 * It answers gRPC's health checks. The messages are passed as bytes, so no description of them is needed.
 */
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { connect } from '../../../dist/client/index.js';
import { service } from '../../../dist/recipes/index.js';
import { healthCheck } from './health-check.js';

const [url, name] = process.argv.slice(2);
/** Long enough that a busy machine seldom ends the lease of an instance that lives. */
const ttlSeconds = 5;
const serving = Buffer.from([8, 1]);

const server = new Server();
server.addService({ check: healthCheck }, { check: (_call, reply) => reply(null, serving) });
const port = await new Promise((resolve, reject) =>
  server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (cause, port) =>
    cause ? reject(cause) : resolve(port),
  ),
);
const address = `127.0.0.1:${port}`;
const registration = await service(connect(url), name).register(address, { ttlSeconds });
for (const event of ['lost', 'returned']) registration.on(event, () => console.log(event));
console.log(address);
