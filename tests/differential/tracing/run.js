/**
 * `node tests/differential/tracing/run.js`: makes the same calls to a Go etcd and a Quorate server, both of which send their traces
 * to a collector here. The traces must be equal in names, kinds, attributes, events, status and parents.
 */
import { inflaters } from '../../../dist/net/inflate.js';
import { Listener } from '../../../dist/net/listener.js';
import { TraceCollector } from '../../../dist/server/fixtures/trace-collector.js';
import { createGrpcServer } from '../../../dist/wire/grpc/server.js';
import { startMember } from '../../harness/member.js';
import { processScope } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { Caller } from './caller.js';
import { callAll } from './requests.js';
import { attributesText, textsOf } from './traces.js';

/** Resolves to the traces of all calls by their names, and to the server's description of itself. */
async function tracesOf(kind) {
  const collector = new TraceCollector();
  const listener = new Listener();
  const place = await listener.listen({ url: 'http://127.0.0.1:0' });
  listener.serve({ grpc: createGrpcServer(collector.services, { inflate: inflaters }) });
  const server = await startMember(processScope, {
    program: kind,
    flags: [
      '--enable-distributed-tracing',
      `--distributed-tracing-address=127.0.0.1:${place.port}`,
      '--distributed-tracing-sampling-rate=1000000',
      '--distributed-tracing-instance-id=m1',
    ],
  });
  const caller = await Caller.connect(server.port);
  await callAll(caller);
  caller.close();
  await allArrived(kind, collector, caller.traceIds);
  await server.stop();
  await listener.close(0);
  const { received } = collector;
  return new Map([
    ['resource', attributesText(received[0]?.resource?.attributes ?? [])],
    ...textsOf(received, caller.names),
  ]);
}

/** A server that stops would send its last spans, too, but it does not wait for long until they are taken. */
async function allArrived(kind, collector, traceIds) {
  const missing = () => {
    const arrived = new Set(collector.spans.map(({ traceId }) => Buffer.from(traceId).toString('hex')));
    return traceIds.filter((id) => !arrived.has(id));
  };
  await waitFor(
    () => `${kind} to send the traces ${missing().join()}`,
    () => missing().length === 0,
  );
}

let failed = 0;
const [etcd, quorate] = await Promise.all([tracesOf('etcd'), tracesOf('quorate')]);
// Under the alarm, Quorate refuses a put without a proposal, whose entry would take space. So it has no span for one.
etcd.set('put without space', etcd.get('put without space').replace(/\n {2}internal put .*/, ''));
for (const name of new Set([...etcd.keys(), ...quorate.keys()])) {
  if (etcd.get(name) === quorate.get(name)) continue;
  failed++;
  console.log(`the trace of "${name}" differs\netcd:\n${etcd.get(name)}\nquorate:\n${quorate.get(name)}\n`);
}
console.log(`tracing: ${etcd.size - failed} traces are equal, ${failed} differ`);
process.exit(failed === 0 ? 0 : 1);
