/** Derives unset options from the others, and raises values to etcd's minimums. */
import { parseMemberUrl, splitHostPort } from '../../../base/addresses/urls.js';
import { type Config, defaultConfig } from '../options.js';
import type { Note } from './note.js';

const raftTimeoutMsMin = 5000;

/** Raises the Raft read and write timeouts to their minimum and logs it, as etcd does before validation. */
export function raiseRaftTimeouts(config: Config, notes: Note[]): Config {
  const raise = (ms: number, flag: string) => {
    if (ms < raftTimeoutMsMin) notes.push({ level: 'info', msg: `${flag} increased to minimum value: 5s` });
    return Math.max(ms, raftTimeoutMsMin);
  };
  const raftReadTimeoutMs = raise(config.raftReadTimeoutMs, 'raft-read-timeout');
  return { ...config, raftReadTimeoutMs, raftWriteTimeoutMs: raise(config.raftWriteTimeoutMs, 'raft-write-timeout') };
}

/**
 * Fills in the advertised host, the initial cluster and the data directory, after validation.
 *
 * `defaultHost` is the address of the default route, or undefined if there is none.
 */
export function deriveDefaults(config: Config, defaultHost: string | undefined, notes: Note[]): Config {
  const advertised = withAdvertisedHost(config, defaultHost, notes);
  const named = { ...withDefaultCluster(advertised), electionMs: roundedElectionMs(config) };
  if (named.dataDir !== '') return named;
  const dataDir = `${named.name}.etcd`;
  notes.push({ level: 'warn', msg: "'data-dir' was empty; using default", fields: { 'data-dir': dataDir } });
  return { ...named, dataDir };
}

/** Rounds the election timeout down to whole heartbeats, which is the unit that Raft counts in. */
const roundedElectionMs = ({ electionMs, heartbeatMs }: Config): number => electionMs - (electionMs % heartbeatMs);

/** Replaces `localhost`, which other machines cannot use, in the advertised URLs if we listen on all addresses. */
function withAdvertisedHost(config: Config, host: string | undefined, notes: Note[]): Config {
  if (host === undefined) return config;
  const defaults = defaultConfig();
  const replace = (urls: readonly string[], fallback: readonly string[], listening: readonly string[]) => {
    const port = portIfAnyAddress(listening[0]);
    return port !== undefined && urls.join() === fallback.join() ? [`http://${host}:${port}`] : urls;
  };
  const advertisePeerUrls = replace(config.advertisePeerUrls, defaults.advertisePeerUrls, config.listenPeerUrls);
  const advertiseClientUrls = replace(
    config.advertiseClientUrls,
    defaults.advertiseClientUrls,
    config.listenClientUrls,
  );
  if (advertisePeerUrls === config.advertisePeerUrls && advertiseClientUrls === config.advertiseClientUrls)
    return config;
  notes.push({ level: 'info', msg: 'detected default host for advertise', fields: { host } });
  return { ...config, advertisePeerUrls, advertiseClientUrls };
}

function portIfAnyAddress(url: string | undefined): string | undefined {
  const read = parseMemberUrl(url ?? '');
  const address = read.ok ? splitHostPort(read.value.host) : undefined;
  return address?.host === '0.0.0.0' ? address.port : undefined;
}

/** Defaults the initial cluster to just this member, if the member has a custom name. */
function withDefaultCluster(config: Config): Config {
  const defaults = defaultConfig();
  if (config.name === defaults.name || config.initialCluster !== defaults.initialCluster) return config;
  const name = config.name === '' ? defaults.name : config.name;
  return { ...config, initialCluster: config.advertisePeerUrls.map((url) => `${name}=${url}`).join(',') };
}
