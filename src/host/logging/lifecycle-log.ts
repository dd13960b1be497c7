/**
 * Logs the stages of a member's start and stop. Tools wait for these lines, so their texts and their order are etcd's.
 *
 *     opened backend db -> starting | restarting local member -> bootstrap successfully -> kvstore restored
 *     -> starting etcd server -> now serving peer/client/metrics -> serving peer traffic -> ... -> ready to serve client requests
 *     -> serving client traffic ... -> closing etcd server -> closed etcd server
 */
import { idToHex } from '../../base/ids.js';
import type { Fields, Logger } from '../../base/logger.js';
import { apiVersion } from '../../base/version.js';
import type { Identity } from '../../disk/storage.js';
import type { RecoveredLog } from '../../member/log/recovered-log.js';
import { type NetAddress, printAddress } from '../../net/address.js';

export interface MemberUrls {
  readonly dataDir: string;
  readonly advertisePeerUrls: readonly string[];
  readonly listenPeerUrls: readonly string[];
  readonly advertiseClientUrls: readonly string[];
  readonly listenClientUrls: readonly string[];
  readonly listenMetricsUrls: readonly string[];
  /** URLs for HTTP only. If there are any, the other client URLs serve only gRPC. */
  readonly listenClientHttpUrls: readonly string[];
}

export type Traffic = 'grpc+http' | 'grpc' | 'http';

export class LifecycleLog {
  constructor(
    readonly log: Logger,
    readonly name: string,
    readonly urls: MemberUrls,
  ) {}

  /** Called once the WAL and the value store are open, before any entry is applied. */
  opened({ memberId, clusterId }: Identity, { entries, hardState, snapshot }: RecoveredLog, forced: boolean): void {
    const ids = { 'cluster-id': idToHex(clusterId), 'local-member-id': idToHex(memberId) };
    if (entries.length === 0 && hardState === undefined && snapshot.index === 0) {
      this.log.info('starting local member', ids);
    } else {
      const commit = hardState?.commit ?? snapshot.index;
      this.log.info(forced ? 'forcing restart member' : 'restarting local member', { ...ids, 'commit-index': commit });
    }
    this.log.info('bootstrap successfully');
  }

  restored({ memberId }: Identity, revision: number, clusterVersion: string | undefined): void {
    const { log, urls } = this;
    log.info('kvstore restored', { 'current-rev': revision });
    log.info('starting etcd server', {
      'local-member-id': idToHex(memberId),
      'local-server-version': apiVersion,
      'cluster-version': clusterVersion?.replace(/\.\d+$/, '') ?? 'to_be_decided',
    });
    log.info('now serving peer/client/metrics', {
      'local-member-id': idToHex(memberId),
      'initial-advertise-peer-urls': urls.advertisePeerUrls,
      'listen-peer-urls': urls.listenPeerUrls,
      'advertise-client-urls': urls.advertiseClientUrls,
      'listen-client-urls': urls.listenClientUrls,
      'listen-metrics-urls': urls.listenMetricsUrls,
    });
    for (const address of urls.listenMetricsUrls) log.info('serving metrics', { address });
  }

  servingPeers(addresses: readonly NetAddress[]): void {
    for (const address of addresses) this.log.info('serving peer traffic', { address: printAddress(address) });
  }

  ready(): void {
    this.log.info('ready to serve client requests');
  }

  servingClients(addresses: readonly NetAddress[], traffic: Traffic): void {
    for (const address of addresses) {
      const how = address.secure ? 'securely' : 'insecurely; this is strongly discouraged!';
      this.log.info(`serving client traffic ${how}`, { traffic, address: printAddress(address) });
    }
  }

  closing(): void {
    this.log.info('closing etcd server', this.#closeFields());
  }

  closed(): void {
    this.log.info('closed etcd server', this.#closeFields());
  }

  #closeFields(): Fields {
    const { dataDir, advertisePeerUrls, advertiseClientUrls } = this.urls;
    return {
      name: this.name,
      'data-dir': dataDir,
      'advertise-peer-urls': advertisePeerUrls,
      'advertise-client-urls': advertiseClientUrls,
    };
  }
}
