// @ts-check
/** Members whose responses can be compared as a whole. */
import { startMember } from '../../harness/member.js';
import { pageOf } from '../../harness/page.js';
import { waitFor } from '../../harness/wait.js';

/** @import { Member, MemberOptions } from '../../harness/member.js' */
/** @import { Scope } from '../../harness/scope.js' */

/** Ids are derived from the peer URL, so members with these options have the same ones. Nothing dials the URL. */
export const sameIds = { advertisedPeerPort: 2380 };

/** For members whose data need not survive a crash. A low cost makes logins fast. */
export const fastFlags = ['--bcrypt-cost=4', '--unsafe-no-fsync', '--log-level=fatal'];

/**
 * Starts a single member with the same ids as all its twins, and with room for long runs.
 *
 * @param {Scope} scope
 * @param {string} program
 * @param {MemberOptions} [options]
 */
export async function startTwin(scope, program, { flags = [], ...options } = {}) {
  const quota = '--quota-backend-bytes=8589934592';
  const member = await startMember(scope, { ...sameIds, ...options, program, flags: [quota, ...flags] });
  await waitForVersions(member);
  return member;
}

/**
 * A member is healthy before it has settled on its versions. That takes a moment after the first election, and seconds
 * if another member is slow to tell its own.
 *
 * @param {Member} member
 */
export async function waitForVersions({ program, port }) {
  await waitFor(`${program} to settle its storage version`, async () => {
    const page = await pageOf(port, '/version', 10_000);
    return page !== undefined && JSON.parse(page).etcdcluster === JSON.parse(page).storage;
  });
}
