/**
 * `node tests/e2e/h2spec/run.js`: runs the public HTTP/2 conformance suite against our listener, in both of its modes.
 *
 * The newest h2spec on module proxies is 2.2.1. `H2SPEC=/path/to/h2spec` runs another build instead. The output ends
 * with `h2spec: N passed, M failed`, and the exit code is 1 if anything failed.
 */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { build, install, root } from '../../../tools/run.js';
import { goProgram } from '../../harness/programs.js';

install();
build();
const { createGrpcServer } = await import(join(root, 'dist', 'wire', 'grpc', 'server.js'));
const { Listener } = await import(join(root, 'dist', 'net', 'listener.js'));

/** A plain server for h2spec. It answers every complete request with a few bytes. */
const body = new TextEncoder().encode('quorate, answering to h2spec\n');
const plain = {
  request() {},
  data() {},
  aborted() {},
  requestEnded(exchange) {
    exchange.begin(200, [['content-type', 'text/plain']]);
    exchange.write(body.slice());
    exchange.end();
  },
};

/** For each response. No test waits this long for a response that should not come. */
const timeoutSeconds = '120';

const binary = process.env.H2SPEC ?? goProgram('h2spec');
// The suite can only test the limit on concurrent streams if there is one.
const listener = new Listener();
listener.serve({ grpc: createGrpcServer(new Map(), { plain, concurrentStreamsMax: 100 }) });
const { port } = await listener.listen({ url: `http://127.0.0.1:${process.env.H2SPEC_PORT ?? 0}` });
const total = { passed: 0, failed: 0 };
for (const mode of [[], ['-S']]) {
  const { passed, failed } = await runSuite(['-h', '127.0.0.1', '-p', String(port), '-o', timeoutSeconds, ...mode]);
  total.passed += passed;
  total.failed += failed;
}
await listener.close(0);
console.log(`h2spec: ${total.passed} passed, ${total.failed} failed`);
process.exit(total.failed === 0 && total.passed > 0 ? 0 : 1);

/** Runs the suite once and reads the counts from its last line, `147 tests, 145 passed, 2 skipped, 0 failed`. */
function runSuite(args) {
  return new Promise((resolve) => {
    const suite = spawn(binary, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    let output = '';
    suite.stdout.on('data', (chunk) => {
      output += chunk;
    });
    suite.on('close', () => {
      const [line, tests, passed] = /(\d+) tests, (\d+) passed, \d+ skipped, \d+ failed/.exec(output) ?? [];
      if (line === undefined || Number(passed) !== Number(tests)) console.log(output);
      // The suite skips a test if the server gives no occasion for it. Such a test proves nothing, so it counts as
      // failed.
      resolve({ passed: Number(passed ?? 0), failed: Number(tests ?? 1) - Number(passed ?? 0) });
    });
  });
}
