// Proves: `doctor` and `top` take no slow login for a member that is down, and name what is wrong with an endpoint.
import { doesNotMatch, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { Certificates } from '../../harness/certificates.js';
import { startCluster } from '../../harness/cluster.js';
import { startMember } from '../../harness/member.js';
import { outputOf, run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';

const ctl = (endpoint, ...words) => commandOf('quoratectl', `--endpoints=${endpoint}`, ...words);

test('slow logins', async (t) => {
  // A check takes about two seconds of a processor, which is more than `top` gives a member for an answer.
  const { members } = await startCluster(t, { programs: ['quorate', 'etcd'], flags: ['--bcrypt-cost=15'] });
  const [ours, go] = members;
  const patient = '--command-timeout=3m';
  for (const line of ['user add root:secret', 'user grant-role root root', 'auth enable'])
    await outputOf(ctl(go.url, patient, ...line.split(' ')));
  match((await run(ctl(ours.url, 'doctor'))).stderr, /user name is empty: .*--user=root/);

  const asRoot = (...words) => run(ctl(ours.url, '--user=root:secret', ...words));
  const { stdout, stderr } = await asRoot('top', patient);
  match(stdout + stderr, /^2 of 2 members up/);
  doesNotMatch(stdout, /no answer|password/);
  const hurried = await asRoot('doctor', '--command-timeout=1s', '--dial-timeout=1s');
  match(hurried.stdout + hurried.stderr, /did not verify your password in time/);

  // As in etcdctl, a login counts against the dial timeout.
  for (const line of ['get key', 'get key --stream', 'member list --consistency=s']) {
    const { code, stderr } = await asRoot(...line.split(' '), '--command-timeout=1s', '--dial-timeout=3m');
    equal(code, 0, `${line}: ${stderr}`);
  }

  // A login at a member that hangs ends long before its limit.
  go.pause();
  const { code, stdout: found } = await asRoot('doctor', '--command-timeout=1h');
  equal(code, 1);
  match(found, /^No quorum.* Voters responding: 1 of 2.*No response from m2/s);
});

for (const program of ['quorate', 'etcd'])
  test(`wrong endpoints of ${program}`, async (t) => {
    const certificates = new Certificates(tempDir(t));
    const [plain, secure] = await Promise.all([startMember(t, { program }), startMember(t, { program, certificates })]);
    const cases = [
      [secure.endpoint, `expects TLS. Use --endpoints=${secure.url} with --cacert`],
      [`https://${plain.endpoint}`, `does not use TLS. Use --endpoints=${plain.url}\n`],
      [plain.peerUrl, `is a peer URL.* Use --endpoints=${plain.url}\n`],
      [`127.0.0.1:${plain.metricsPort}`, 'answers HTTP, but not gRPC'],
    ];
    await Promise.all(
      cases.map(async ([endpoint, text]) => {
        const { code, stderr } = await run(ctl(endpoint, 'doctor', '--command-timeout=1s', '--dial-timeout=5s'));
        match(stderr, new RegExp(text));
        equal(code, 1);
      }),
    );
  });
