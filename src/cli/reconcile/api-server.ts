/** Reads from the Kubernetes API server, using this pod's service account. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { joinHostPort } from '../../base/addresses/ip.js';
import { errorText } from '../../base/error-text.js';
import { silentLogger } from '../../base/logger.js';
import { parseJson } from '../../base/text/json.js';
import { request } from '../../net/http-client.js';
import { SecureDialing } from '../../net/tls/secure-dialing.js';
import { exitCode, Failure } from '../ctl/failure.js';

const accountFolder = '/var/run/secrets/kubernetes.io/serviceaccount';
/** The timeout of each attempt. A Job requests little CPU, so on a busy node even its TLS handshake can take seconds. */
const jobTimeoutsMs: readonly number[] = [4000, 10_000, 30_000];
/** Kept short, because this request delays every pod restart. */
const preStopTimeoutsMs: readonly number[] = [4000, 4000, 4000];

export interface RolloutConfig {
  readonly maxUnavailable: number | string | undefined;
  /** The Kubernetes version, such as `v1.35.2-eks-1`. */
  readonly version: string | undefined;
}

interface KubernetesObject {
  readonly gitVersion?: string;
  readonly metadata?: { readonly deletionTimestamp?: string };
  readonly data?: Readonly<Record<string, string>>;
  readonly spec?: {
    readonly replicas?: number;
    readonly updateStrategy?: { readonly rollingUpdate?: { readonly maxUnavailable?: number | string } };
  };
  readonly status?: { readonly conditions?: readonly { readonly type: string; readonly status: string }[] };
}

/** Returns the StatefulSet's replica count, or undefined if it does not exist. */
export async function replicasOf(statefulSet: string, { isPreStop = false } = {}): Promise<number | undefined> {
  const timeoutsMs = isPreStop ? preStopTimeoutsMs : jobTimeoutsMs;
  const scale = await read('apis/apps/v1', `statefulsets/${encodeURIComponent(statefulSet)}/scale`, timeoutsMs);
  // Kubernetes omits `replicas` when it is 0.
  return scale && (scale.spec?.replicas ?? 0);
}

/** Reads the settings that decide how a rollout treats unready pods. */
export async function rolloutConfigOf(statefulSet: string): Promise<RolloutConfig> {
  const [found, server] = await Promise.all([
    read('apis/apps/v1', `statefulsets/${encodeURIComponent(statefulSet)}`),
    // The chart's Role cannot grant this path, and a cluster may have closed it.
    read('', 'version').catch(() => undefined),
  ]);
  return { maxUnavailable: found?.spec?.updateStrategy?.rollingUpdate?.maxUnavailable, version: server?.gitVersion };
}

export async function isPodReady(name: string): Promise<boolean> {
  const pod = await read('api/v1', `pods/${encodeURIComponent(name)}`);
  if (pod?.metadata?.deletionTimestamp !== undefined) return false;
  return pod?.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') ?? false;
}

export async function configMapData(name: string): Promise<KubernetesObject['data']> {
  return (await read('api/v1', `configmaps/${encodeURIComponent(name)}`))?.data;
}

/** Gets a resource in this pod's namespace, with retries. An empty `api` selects a root path such as `/version`. */
async function read(api: string, resource: string, timeoutsMs = jobTimeoutsMs): Promise<KubernetesObject | undefined> {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
  if (!host || !port)
    throw new Failure('this command must run in a pod, where KUBERNETES_SERVICE_HOST is set', exitCode.error);
  let lastError: unknown;
  for (const timeoutMs of timeoutsMs) {
    if (lastError !== undefined) await sleep(500);
    try {
      return await readOnce(`https://${joinHostPort(host, Number(port))}`, api, resource, timeoutMs);
    } catch (cause) {
      lastError = cause;
    }
  }
  throw new Failure(`cannot read ${resource}: ${errorText(lastError)}`, exitCode.error);
}

async function readOnce(
  origin: string,
  api: string,
  resource: string,
  timeoutMs: number,
): Promise<KubernetesObject | undefined> {
  const accountFile = (name: string) => readFileSync(`${accountFolder}/${name}`, 'utf8').trim();
  const path = api === '' ? `/${resource}` : `/${api}/namespaces/${accountFile('namespace')}/${resource}`;
  const headers = { Authorization: `Bearer ${accountFile('token')}`, Accept: 'application/json' };
  const dialing = new SecureDialing({ ca: `${accountFolder}/ca.crt` }, silentLogger);
  const { status, body } = await request(origin, { method: 'GET', path, headers, dialing, proxy: 'none', timeoutMs });
  const response = Object(parseJson(body));
  if (status === 200 && (response.metadata ?? response.gitVersion) !== undefined) return response;
  if (response.reason === 'NotFound') return undefined;
  throw new Error(String(response.message ?? `unexpected response with status ${status}`));
}
