/** Starts members for tests. */
import { Channel } from '../client/channel/channel.js';
import { Etcd } from '../client/etcd.js';
import { expired, Lease } from '../client/lease/lease.js';
import { AlarmRequestAlarmAction, AlarmType, maintenanceService } from '../gen/api.js';
import type { EmbeddedMember } from '../host/embed.js';
import { authAdvice, findMisplaced } from '../host/embed-misplaced.js';
import { startEmbedded } from '../host/embedded.js';
import { selfSigned } from '../net/tls/certificate.js';
import { Fault } from './fault.js';
import { Leaderless } from './leaderless.js';
import { Relay } from './relay.js';
import type { TestMember, TestMemberOptions } from './test-member.js';

/** A short election timeout allows short leases, because the minimum TTL is 1.5 election timeouts. */
const timing = { heartbeatMs: 50, electionMs: 500 };
const dayMs = 24 * 60 * 60 * 1000;

/**
 * Starts an isolated in-memory member, which is ready within milliseconds. It does not keep the process alive if a test
 * forgets to close it.
 */
export async function testMember(options: TestMemberOptions = {}): Promise<TestMember> {
  const { ca, tls } = options.secure ? certificates() : {};
  rejectMisplaced(options, { tls });
  const { member, server } = await startEmbedded({ member: timing, isBackground: true, ...(tls && { tls }) });
  return new RunningMember({
    member,
    ca,
    network: await Relay.to(member.clientUrl),
    leaderless: new Leaderless(server),
  });
}

function rejectMisplaced(options: object, effective: object): void {
  const found = findMisplaced(options, effective);
  if (found === undefined) return;
  const advice = found.correctPath ? 'use "secure: true" for TLS, or startMember for other settings' : authAdvice;
  throw new Error(`testMember has no option "${found.name}": ${advice}`);
}

/** Generates new certificates for one member. */
function certificates() {
  const validity = { notBefore: new Date(Date.now() - dayMs), notAfter: new Date(Date.now() + dayMs) };
  const rootCa = selfSigned({ commonName: 'test CA', isCa: true, ...validity });
  const { cert, key } = rootCa.issue({ commonName: 'member', hosts: ['localhost', '127.0.0.1'], ...validity });
  return { ca: rootCa.cert, tls: { cert, key } };
}

interface RunningMemberDeps {
  readonly member: EmbeddedMember;
  readonly ca: string | undefined;
  readonly network: Relay;
  readonly leaderless: Leaderless;
}

class RunningMember implements TestMember {
  readonly url: string;
  readonly ca: string | undefined;
  readonly client: Etcd;
  readonly #member: EmbeddedMember;
  readonly #network: Relay;
  readonly #leaderless: Leaderless;
  readonly #channel: Channel;

  constructor({ member, ca, network, leaderless }: RunningMemberDeps) {
    this.ca = ca;
    this.#member = member;
    this.#network = network;
    this.#leaderless = leaderless;
    this.#channel = new Channel({ endpoints: member.clientUrl, ...(ca !== undefined && { tls: { ca } }) });
    this.client = new Etcd(this.#channel);
    this.url = network.url;
  }

  dropConnections(): void {
    this.#network.cut();
  }

  async disconnect(): Promise<Fault> {
    this.#network.shut();
    return new Fault(() => this.#network.open());
  }

  async hang(): Promise<Fault> {
    this.#network.stick();
    return new Fault(() => this.#network.resume());
  }

  async slowDown(ms: number): Promise<Fault> {
    this.#network.delayResponses(ms);
    return new Fault(() => this.#network.delayResponses(0));
  }

  async loseLeader(): Promise<Fault> {
    this.#leaderless.start();
    return new Fault(() => this.#leaderless.end());
  }

  async fillUp(): Promise<Fault> {
    const { memberId } = await this.client.maintenance.status();
    const alarm = { memberID: memberId, alarm: AlarmType.NOSPACE };
    await this.#channel.call(maintenanceService.alarm, { action: AlarmRequestAlarmAction.ACTIVATE, ...alarm });
    return new Fault(() => this.client.maintenance.disarm({ memberId, kind: 'noSpace' }));
  }

  async expire(lease?: bigint | { readonly id: bigint }): Promise<void> {
    // End the local handle first, as in a real expiry, which a client detects before the member does.
    if (lease instanceof Lease) lease.end(expired());
    const ids = lease === undefined ? await this.client.leases.list() : [typeof lease === 'bigint' ? lease : lease.id];
    for (const id of ids) await this.client.leases.revoke(id);
  }

  async compact(): Promise<number> {
    const { revision } = await this.client.list({ prefix: '' }, { limit: 1 });
    await this.client.compact(revision, { physical: true });
    return revision;
  }

  async close(): Promise<void> {
    await this.client.close();
    this.#network.close();
    await this.#member.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
