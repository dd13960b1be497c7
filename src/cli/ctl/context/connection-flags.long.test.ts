// Proves: a command goes to the cluster that its user named, whatever variables and contexts exist, and so does the
// advice that it prints when that is pasted into a shell.
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { connect } from '../../../client/connect.js';
import { startTestedMember } from '../../../host/fixtures/member.js';
import { freePort } from '../../../net/fixtures/free-ports.js';
import { runCommand } from '../../command-tree.js';
import { outcomeOf } from '../../fixtures/outcome.js';
import { globalFlags } from '../global-flags.js';
import { inSession } from '../session.js';
import { connectionFlagsOf } from './connection-flags.js';
import { writeContexts } from './context-file.js';

const home = mkdtempSync(join(tmpdir(), 'quorate-contexts-'));
process.env.XDG_CONFIG_HOME = home;
const program = fileURLToPath(new URL('../../../../bin/quoratectl.js', import.meta.url));
writeFileSync(join(home, 'quoratectl'), `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`, { mode: 0o755 });
const [prod, staging] = [await startTestedMember(), await startTestedMember()];
after(async () => {
  await Promise.all([prod.close(), staging.close()]);
  rmSync(home, { recursive: true });
});
const contexts = {
  prod: { endpoints: prod.clientUrl },
  staging: { endpoints: staging.clientUrl },
  secure: { endpoints: 'a:2379,https://b:2379', cacert: '/my ca.crt', user: 'root', 'password-file': '/pw' },
  found: { 'discovery-srv': 'example.invalid' },
  named: { 'discovery-srv': 'example.invalid', 'discovery-srv-name': 'prod' },
};
await writeContexts({ current: 'prod', contexts: new Map(Object.entries(contexts)) });

type Variables = Record<string, string>;

const shell = (line: string, variables: Variables = {}) =>
  new Promise<{ failed: boolean; output: string }>((resolve) => {
    const env = { PATH: `${home}:${process.env.PATH}`, XDG_CONFIG_HOME: home, ...variables };
    execFile('bash', ['-c', `${line} --command-timeout=2m`], { env }, (error, out, err) =>
      resolve({ failed: error !== null, output: out + err }),
    );
  });

/** Returns what a command with these flags and variables would suggest, or its error. */
async function suggested(command: string, flags: readonly string[], variables: Variables = {}): Promise<string> {
  const run = inSession(async (session) => session.print(connectionFlagsOf(session)(command)));
  const root = {
    use: 'quoratectl',
    short: '',
    flags: globalFlags,
    commands: [{ use: 'get', short: '', flags: [], run }],
  };
  Object.assign(process.env, variables);
  const { code, out, err } = await outcomeOf((output) => runCommand(root, ['get', ...flags], output));
  for (const name of Object.keys(variables)) delete process.env[name];
  return code === 0 ? out : err;
}

test('a variable cannot redirect a context that was named', async () => {
  const rejected: readonly [string[], Variables][] = [
    [['--context=staging'], { ETCDCTL_ENDPOINTS: prod.clientUrl }],
    [['--context=staging'], { QUORATECTL_ENDPOINTS: `${staging.clientUrl},${prod.clientUrl}` }],
    [['--context=staging'], { ETCDCTL_DISCOVERY_SRV: 'example.invalid' }],
    [['--context=found'], { ETCDCTL_DISCOVERY_SRV_NAME: 'prod' }],
    [['--context=named'], { ETCDCTL_DISCOVERY_SRV: 'example.invalid' }],
    [['--context=secure'], { ETCDCTL_ENDPOINTS: 'http://a:2379' }],
    [[], { QUORATECTL_CONTEXT: 'staging', ETCDCTL_ENDPOINTS: prod.clientUrl }],
  ];
  for (const [flags, variables] of rejected)
    match(await suggested('quoratectl x', flags, variables), /^Error: \w+ names endpoints outside the context/);
});

test('only the endpoints that a context lists get its credentials', async () => {
  const via = (endpoints: string) => suggested('quoratectl x', ['--context=secure', `--endpoints=${endpoints}`]);
  for (const own of ['https://A:2379/', 'b', 'b:2379,a:2379']) match(await via(own), /--context=secure /);
  for (const other of ['http://a:2379', 'a:23790', 'a:2379,c:2379'])
    equal(await via(other), `quoratectl --endpoints=${other} x`);
});

test('a command with its own endpoints and credentials takes nothing from the current context', async () => {
  for (const own of [['--cert=/app.crt', '--key=/app.key'], ['--cacert=/ca.crt'], ['--user=app:secret']]) {
    const flags = [`--endpoints=${prod.clientUrl}`, ...own];
    doesNotMatch(await suggested('quoratectl x', flags), /--context/);
    match(await suggested('quoratectl x', ['--context=prod', ...flags]), /--context=prod /);
  }
});

test('a change says that the context is not used, whatever credentials it has', async () => {
  const warning = (cause: string) => new RegExp(`^Warning: the context is not used, because ${cause} names`, 'm');
  for (const own of [{}, { ETCDCTL_USER: 'me:secret' }, { ETCDCTL_INSECURE_SKIP_TLS_VERIFY: 'true' }]) {
    const { output } = await shell('quoratectl del none', { ETCDCTL_ENDPOINTS: staging.clientUrl, ...own });
    match(output, warning('ETCDCTL_ENDPOINTS'));
  }
  // The files of this context do not exist, so the command would fail if it used them.
  const { failed, output } = await shell(`quoratectl --context=secure --endpoints=${staging.clientUrl} del none`);
  ok(!failed, output);
  match(output, warning('--endpoints'));
});

test('advice has what is needed to log in, but no secret', async () => {
  const defrag = (member: string) => suggested(`quoratectl defrag --endpoints=${member}`, ['--context=secure']);
  equal(await defrag('https://b:2379'), 'quoratectl --context=secure defrag --endpoints=https://b:2379');
  equal(
    await defrag('https://c:2379'),
    "quoratectl --cacert='/my ca.crt' --user=root defrag --endpoints=https://c:2379",
  );
  equal(await suggested('quoratectl x', ['--context=']), 'quoratectl --endpoints=127.0.0.1:2379 x');
  equal(await suggested("quoratectl x ' --endpoints=a'", []), "quoratectl --context=prod x ' --endpoints=a'");
  for (const flags of [['--user=me:secret'], ['--user=me', '--password=secret'], ['--auth-jwt-token=secret']])
    doesNotMatch(await suggested('quoratectl x', flags), /secret/);
  doesNotMatch(await suggested('quoratectl x', ['--endpoints=a'], { ETCDCTL_USER: 'me:secret' }), /secret/);
});

test('pasted advice reaches the cluster that it is about', async (t) => {
  const [ofProd, ofStaging] = [connect(prod.clientUrl), connect(staging.clientUrl)];
  t.after(() => Promise.all([ofProd.close(), ofStaging.close()]));
  const ways: readonly [string[], Variables][] = [
    [['--context=staging'], {}],
    [[`--endpoints=${staging.clientUrl}`], {}],
    [[], { QUORATECTL_CONTEXT: 'staging' }],
    [[], { ETCDCTL_ENDPOINTS: `${staging.clientUrl},${staging.clientUrl}/` }],
  ];
  let count = 0;
  for (const [flags, variables] of ways)
    for (const own of ['', ` --endpoints=${staging.clientUrl}`])
      for (const pastedWith of Object.keys(variables).length > 0 ? [variables, {}] : [{}]) {
        const line = await suggested(`quoratectl put ${++count} v${own}`, flags, variables);
        const { failed, output } = await shell(line, pastedWith);
        ok(!failed, `${line}: ${output}`);
        ok(await ofStaging.get(`${count}`), line);
      }
  for (const [flags, variables] of ways) {
    const line = await suggested('quoratectl put stray v', flags, variables);
    ok((await shell(line, { ETCDCTL_ENDPOINTS: prod.clientUrl })).failed, line);
  }
  deepEqual((await ofProd.list({ prefix: '' })).pairs, []);
});

test('doctor, top and migrate check name the cluster in every command', async (t) => {
  const etcd = connect(staging.clientUrl);
  t.after(() => etcd.close());
  await etcd.cluster.add(['http://127.0.0.1:1'], { isLearner: true });
  for (const command of ['doctor', 'top', 'migrate check']) {
    const { output } = await shell(`quoratectl --context=staging ${command}`);
    match(output, /quoratectl --context=staging /, command);
    doesNotMatch(output, /quoratectl (?!--context=staging |migrate check --data-dir)/, command);
  }
});

test('a domain takes no name from a context, and a variable with a domain overrules no typed endpoint', async () => {
  const domain = '--discovery-srv=example.invalid';
  equal(await suggested('quoratectl x', ['--context=named', domain]), `quoratectl ${domain} --discovery-srv-name='' x`);
  for (const command of ['get a', 'endpoint status', 'defrag']) {
    const line = `quoratectl --endpoints=${staging.clientUrl} ${command}`;
    const { failed, output } = await shell(line, { ETCDCTL_DISCOVERY_SRV: 'example.invalid' });
    ok(!failed, output);
  }
});

test('an advertised URL that leads to another cluster is neither examined nor defragmented', async (t) => {
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const flags = [`--listen-client-urls=${url}`, `--advertise-client-urls=${prod.clientUrl}`];
  const peer = `http://127.0.0.1:${await freePort()}`;
  flags.push(`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`, `--initial-cluster=hidden=${peer}`);
  const server = execFile(process.execPath, [program.replace('ctl.js', '.js'), '--name=hidden', ...flags], {
    cwd: home,
  });
  t.after(async () => {
    server.kill('SIGKILL');
    await once(server, 'exit');
  });
  while ((await shell(`quoratectl --endpoints=${url} put a b`)).failed) ok(server.exitCode === null);
  const alarm = { action: 'ACTIVATE', alarm: 'NOSPACE', memberID: '1' };
  await fetch(`${url}/v3/maintenance/alarm`, { method: 'POST', body: JSON.stringify(alarm) });
  doesNotMatch((await shell(`quoratectl --endpoints=${url} doctor`)).output, /All is well|another cluster/);
  match((await shell(`quoratectl --endpoints=${url} endpoint health --cluster`)).output, /another cluster answers/);

  // A single member is reached at the user's endpoint. With more, the advertised URLs are all that there is.
  const defrag = async () => (await shell(`quoratectl --endpoints=${url} defrag --cluster`)).output;
  deepEqual((await defrag()).match(/(?<=member\[)[^\]]+/g), [url]);
  const hidden = connect(url);
  t.after(() => hidden.close());
  const second = await hidden.cluster.add(['http://127.0.0.1:2'], { isLearner: true });
  match(await defrag(), /another cluster answers at this URL/);
  await hidden.cluster.remove(second.id);

  // A longer list at the advertised URL does not make top change clusters.
  const ofProd = connect(prod.clientUrl);
  t.after(() => ofProd.close());
  const added = await ofProd.cluster.add(['http://127.0.0.1:2'], { isLearner: true });
  const shown = await shell(`quoratectl --endpoints=${url} top`);
  await ofProd.cluster.remove(added.id);
  match(shown.output, /hidden/);

  for (const command of ['doctor', 'top', 'migrate check']) {
    const { failed, output } = await shell(`quoratectl --endpoints=${prod.clientUrl},${url} ${command}`);
    ok(failed && output.includes('the endpoints lead to different clusters'), output);
    doesNotMatch(output, /quoratectl /);
  }
});

test('a mistyped endpoint, which may have a password, writes no bundle', async () => {
  const path = join(home, 'bundle.tar.gz');
  const { output } = await shell(`quoratectl --endpoints=root:secret@127.0.0.1:1 doctor --bundle=${path}`);
  doesNotMatch(output, /secret/);
  equal(existsSync(path), false);
});
