/**
 * `node tests/differential/grpc/run.js`: Go's gRPC client makes the same calls to Go's server and to ours. Every outcome must be
 * the same, including the texts of errors. Then both servers get the same hand-written frames (`frames.js`).
 *
 * The output ends with `grpc: N same, M different` and `frames: N same, M different`.
 */
import { spawn } from 'node:child_process';
import { inflaters } from '../../../dist/net/inflate.js';
import { Listener } from '../../../dist/net/listener.js';
import { createGrpcServer } from '../../../dist/wire/grpc/server.js';
import { grpcCode } from '../../../dist/wire/grpc/service.js';
import { run } from '../../harness/processes.js';
import { goProgram } from '../../harness/programs.js';
import { compareFrames } from './frames.js';

/** Fails the call if the message asks for it, and reports whether it did. */
function refused(call, said) {
  if (!said.startsWith('fail ')) return false;
  call.fail(grpcCode.notFound, said.slice(5));
  return true;
}

const decoder = new TextDecoder();
const encoder = new TextEncoder();

const unary = {
  kind: 'unary',
  message(call, bytes, start, end) {
    const said = end - start > 100 ? '' : decoder.decode(bytes.subarray(start, end));
    if (said === 'wait' || refused(call, said)) return;
    if (said === 'metadata') call.reply(encoder.encode(`${call.metadata('token')}/${call.metadata('absent') ?? ''}`));
    else call.reply(bytes, start, end);
  },
};

/** Sends the request back a hundred times, as fast as the client accepts it. */
const lines = {
  kind: 'serverStream',
  message(call, bytes, start, end) {
    call.state = { answer: bytes.slice(start, end), left: 100 };
    if (!refused(call, decoder.decode(bytes.subarray(start, Math.min(end, start + 100))))) this.drained(call);
  },
  drained(call) {
    while (call.state.left > 0 && call.writable) {
      call.state.left--;
      call.send(call.state.answer, 0, call.state.answer.length, true);
    }
    if (call.state.left === 0) call.end();
  },
};

/** Echoes each message. Stops reading from a client that does not read. */
const chat = {
  kind: 'bidi',
  message(call, bytes, start, end) {
    if (refused(call, end - start > 100 ? '' : decoder.decode(bytes.subarray(start, end)))) return;
    call.send(bytes, start, end);
    if (!call.writable) call.pause();
  },
  drained: (call) => call.resume(),
  halfClosed: (call) => call.end(),
};

const binary = goProgram('grpc');
const services = new Map([
  ['/test.Echo/Unary', unary],
  ['/test.Echo/Lines', lines],
  ['/test.Echo/Chat', chat],
]);
const listener = new Listener();
listener.serve({ grpc: createGrpcServer(services, { inflate: inflaters }) });
const { port } = await listener.listen({ url: `http://127.0.0.1:${process.env.GRPC_PORT ?? 0}` });
const { code } = await run([binary, '-target', `127.0.0.1:${port}`], { echo: true });

const go = spawn(binary, ['-serve'], { stdio: ['pipe', 'pipe', 'inherit'] });
const goPort = await new Promise((resolve) => {
  go.stdout.once('data', (line) => resolve(Number(String(line).trim().split(':').at(-1))));
});
const { same, different } = await compareFrames(goPort, port);
console.log(`frames: ${same} same, ${different} different`);
go.stdin.end();
await listener.close(0);
process.exit(code === 0 && different === 0 ? 0 : 1);
