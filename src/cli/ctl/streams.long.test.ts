// Proves: commands that use a stream go on to the next endpoint if their member has no leader, is a learner, or renews no lease.
import { equal, match, rejects } from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { noBytes } from '../../base/bytes.js';
import { ScriptedServer } from '../../client/fixtures/scripted-server.js';
import { authService, kvService, LeaseKeepAliveResponse, leaseService } from '../../gen/api.js';
import { startMember } from '../../index.js';
import { encode } from '../../wire/proto/table-codec.js';

const paths = [kvService.rangeStream.path, leaseService.leaseKeepAlive.path];
const program = fileURLToPath(new URL('../../../bin/quoratectl.js', import.meta.url));

async function ctl(endpoints: readonly string[], ...args: string[]): Promise<string> {
  const flags = [`--endpoints=${endpoints.join()}`, '--command-timeout=30s', '--dial-timeout=30s'];
  const running = promisify(execFile)(process.execPath, [program, ...flags, ...args]);
  const { stdout } = await running.catch((cause: { code: number; stdout: string }) => {
    // The scripted servers end `lease keep-alive` by reporting that the lease has expired.
    if (cause.code === 1 && cause.stdout.endsWith('expired or revoked.\n')) return cause;
    throw cause;
  });
  return stdout;
}

const expired = encode(LeaseKeepAliveResponse, { ID: 1n, TTL: 0 });

for (const error of ['noLeader', 'notPrimaryLessor', 'notSupportedForLearner'] as const)
  test(`after ${error}, a stream goes to the next member`, async () => {
    await using member = await startMember();
    await using first = await ScriptedServer.start(paths, () => error);
    const [, lease = ''] = (await ctl([member.clientUrl], 'lease', 'grant', '600')).split(' ');
    await ctl([member.clientUrl], 'put', 'a', '1');
    const both = [first.url, member.clientUrl];
    match(await ctl(both, 'lease', 'keep-alive', '--once', lease), /keepalived with TTL\(600\)/);
    equal(await ctl(both, 'get', 'a', '--stream'), 'a\n1\n');
    equal(await ctl(both, 'get', 'a', '--stream', '--command-timeout=0s'), 'a\n1\n');
    equal(first.calls.length, 3);
  });

test('a stream fails if all endpoints are learners', async () => {
  await using first = await ScriptedServer.start(paths, () => 'notSupportedForLearner');
  await using second = await ScriptedServer.start(paths, () => 'notSupportedForLearner');
  await rejects(ctl([first.url, second.url], 'get', 'a', '--stream'), /not supported for learner/);
  equal(first.calls.length + second.calls.length, 2);
});

test('a stream outlasts a learner while the only voter has no leader', async () => {
  await using learner = await ScriptedServer.start(paths, () => 'notSupportedForLearner');
  await using voter = await ScriptedServer.start(paths, () => (learner.calls.length < 3 ? 'noLeader' : undefined));
  equal(await ctl([voter.url, learner.url], 'get', 'a', '--stream'), '');
});

test('the login that a stream waits for outlasts a learner too', async () => {
  const withLogin = [...paths, authService.authenticate.path];
  await using learner = await ScriptedServer.start(withLogin, () => 'notSupportedForLearner');
  await using voter = await ScriptedServer.start(withLogin, (path) => {
    if (learner.calls.length < 3) return 'noLeader';
    return path === authService.authenticate.path ? 'authNotEnabled' : undefined;
  });
  equal(await ctl([voter.url, learner.url], '--user=a:b', 'get', 'a', '--stream'), '');
});

test('a stream that has begun is not repeated', async () => {
  await using server = await ScriptedServer.start(paths, (_, call) => {
    call.send(noBytes, 0, 0);
    return 'noLeader';
  });
  await rejects(ctl([server.url], 'get', 'a', '--stream'), /no leader/);
  equal(server.calls.length, 1);
});

for (const behavior of ['silence', 'timeout'] as const)
  test(`keep-alive leaves a member after ${behavior}`, async () => {
    await using first: ScriptedServer = await ScriptedServer.start(paths, (_, call) => {
      const renewed = encode(LeaseKeepAliveResponse, { ID: 1n, TTL: 3 });
      if (first.calls.length === 1) call.send(renewed, 0, renewed.length);
      return behavior;
    });
    await using second = await ScriptedServer.start(paths, (_, call) => void call.send(expired));
    match(await ctl([first.url, second.url], 'lease', 'keep-alive', '1'), /TTL\(3\)\n.*expired or revoked/);
  });

test('keep-alive accepts answers that take longer than a third of the TTL', async () => {
  await using server: ScriptedServer = await ScriptedServer.start(paths, (_, call) => {
    const response = encode(LeaseKeepAliveResponse, { ID: 1n, TTL: server.calls.length === 1 ? 6 : 0 });
    setTimeout(() => call.send(response, 0, response.length), 2200).unref();
    return 'silence';
  });
  match(await ctl([server.url], 'lease', 'keep-alive', '1'), /TTL\(6\)\n.*expired or revoked/);
});

test('the first renewal of keep-alive tries the other endpoints, and then gives up', async () => {
  await using first = await ScriptedServer.start(paths, () => 'timeout');
  await using second = await ScriptedServer.start(paths, () => 'timeout');
  await using third = await ScriptedServer.start(paths, (_, call) => void call.send(expired));
  match(await ctl([first.url, second.url, third.url], 'lease', 'keep-alive', '1'), /expired or revoked/);
  await rejects(ctl([first.url, second.url], 'lease', 'keep-alive', '1'), /timed out/);
});

test('only a linearizable stream requires a leader', async () => {
  await using server = await ScriptedServer.start(paths, (_, call) =>
    call.metadata('hasleader') === 'true' ? 'noLeader' : undefined,
  );
  equal(await ctl([server.url], 'get', 'a', '--stream', '--consistency=s'), '');
  await rejects(ctl([server.url], 'get', 'a', '--stream', '--command-timeout=2s'), /no leader|deadline exceeded/);
});
