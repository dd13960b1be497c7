/** Manages the members of `quorate dev`, and looks them up by name. */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { memberIdOf } from '../../cluster/ids.js';
import type { DevCertificates } from './certificates.js';
import { type MemberConfig, type MemberListener, MemberProcess } from './member-process.js';
import type { DevOptions } from './options.js';
import { loopback, portError } from './ports.js';
import { leaderAmong, type MemberStatus, statusesOf } from './status.js';

/** Members that have not stopped within this time are killed, which only slows their next start. */
const stopAllTimeoutMs = 3000;

export function memberConfigsOf(
  { members, basePort, auth: hasUsers, demo }: DevOptions,
  dir: string,
  certificates?: DevCertificates,
): readonly MemberConfig[] {
  // The demo recognizes its cluster by the ID, which is derived from the token.
  const token = demo ? `quorate-demo-${randomUUID()}` : 'quorate-dev';
  return Array.from({ length: members }, (_, at) => {
    const clientPort = basePort + 2 * at;
    const peerPort = clientPort + 1;
    const name = `m${at + 1}`;
    const scheme = certificates === undefined ? 'http' : 'https';
    const [clientUrl, peerUrl] = [`${scheme}://${loopback}:${clientPort}`, `${scheme}://${loopback}:${peerPort}`];
    const id = memberIdOf([peerUrl], token, undefined);
    return {
      name,
      id,
      token,
      dataDir: join(dir, name),
      clientPort,
      clientUrl,
      peerPort,
      peerUrl,
      certificates,
      hasUsers,
    };
  });
}

/** Returns one line for each port that is not free. */
export async function checkPorts(configs: readonly MemberConfig[]): Promise<readonly string[]> {
  const ports = configs.flatMap(({ name, clientPort, peerPort }) => [
    { port: clientPort, what: `clients of ${name}` },
    { port: peerPort, what: `peers of ${name}` },
  ]);
  const checks = ports.map(async ({ port, what }) => {
    const reason = await portError(port);
    return reason === undefined ? [] : [`port ${port} (${what}) ${reason}`];
  });
  return (await Promise.all(checks)).flat();
}

export class DevCluster {
  readonly members: readonly MemberProcess[];

  constructor(configs: readonly MemberConfig[], options: DevOptions, listener: MemberListener) {
    const founders = configs.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
    this.members = configs.map((config) => new MemberProcess(config, flagsOf(config, founders, options), listener));
  }

  start(): void {
    for (const member of this.members) member.start();
  }

  /** Stops all members concurrently, with a short timeout because the last one has no peer to transfer leadership to. */
  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => member.stop(stopAllTimeoutMs)));
  }

  async kill(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
  }

  statuses(): Promise<readonly MemberStatus[]> {
    return statusesOf(this.members);
  }

  /** Resolves `2`, `m2`, `leader` or `all`. Returns an error text if no member matches. */
  async select(word: string | undefined): Promise<readonly MemberProcess[] | string> {
    if (word === undefined) return `which member? ${this.members.map(({ name }) => name).join(', ')}, leader or all`;
    if (word === 'all') return this.members;
    if (word === 'leader') {
      const leader = await leaderAmong(await this.statuses());
      return leader === undefined ? 'there is no leader' : [leader];
    }
    const found = this.members.find(({ name }) => name === word || name === `m${word}`);
    return found === undefined ? `there is no member '${word}'` : [found];
  }
}

function flagsOf(config: MemberConfig, founders: string, { logs, serverFlags }: DevOptions): readonly string[] {
  return [
    `--name=${config.name}`,
    `--data-dir=${config.dataDir}`,
    `--listen-client-urls=${config.clientUrl}`,
    `--advertise-client-urls=${config.clientUrl}`,
    `--listen-peer-urls=${config.peerUrl}`,
    `--initial-advertise-peer-urls=${config.peerUrl}`,
    `--initial-cluster=${founders}`,
    `--initial-cluster-token=${config.token}`,
    `--log-level=${logs === 'brief' ? 'info' : logs}`,
    '--ui=on',
    ...(config.certificates?.serverFlags ?? []),
    ...serverFlags,
  ];
}
