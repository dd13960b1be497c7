/** Members and proxies of the last etcd that has the v2 API, and our proxies in front of them. */
import { Member, startMember } from '../../harness/member.js';
import { pageOf } from '../../harness/page.js';
import { waitFor } from '../../harness/wait.js';

const logged = ['--logger=zap', '--log-outputs=stderr'];

/** `kind` is `etcd` or `quorate`. Only its flags tell it its cluster. Does not wait for it. */
export async function startOld(t, kind, { name, flags }) {
  const program = kind === 'etcd' ? 'etcd-3.4' : kind;
  const member = await Member.create(t, { program, name, flags: [...logged, ...flags] });
  member.initialCluster = '';
  return member.start();
}

/** A proxy may listen before it knows its members. */
export async function waitForForwarding({ process, name, port }) {
  await process.logged('v2 proxy started listening on client requests');
  await waitFor(`${name} to know its members`, () => pageOf(port, '/version', 10_000));
}

/** Starts a single member that serves the v2 API. */
export const startStore = (t) =>
  startMember(t, { program: 'etcd-3.4', name: 'store', flags: [...logged, '--enable-v2'] });
