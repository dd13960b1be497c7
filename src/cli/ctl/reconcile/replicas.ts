/** Asks the API server of Kubernetes how many replicas a StatefulSet should have, as the service account of this pod. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { faultText } from '../../../base/fault.js';
import { joinHostPort } from '../../../base/ip.js';
import { parseJson } from '../../../base/json.js';
import { silentLogger } from '../../../base/logger.js';
import { request } from '../../../net/http-client.js';
import { SecureDialing } from '../../../net/tls/secure-dialing.js';
import { exitCode, Failure } from '../failure.js';

const account = '/var/run/secrets/kubernetes.io/serviceaccount';
/** A pod that only restarts waits for this too, so it is short. */
const timeoutMs = 4000;
const attemptsMax = 3;

export async function replicasOf(statefulSet: string): Promise<number> {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
  if (!host || !port)
    throw new Failure('this command must run in a pod, where KUBERNETES_SERVICE_HOST is set', exitCode.error);
  for (let attempt = 1; ; attempt++) {
    try {
      return await readScale(`https://${joinHostPort(host, Number(port))}`, statefulSet);
    } catch (cause) {
      if (attempt === attemptsMax)
        throw new Failure(`cannot read the replicas of ${statefulSet}: ${faultText(cause)}`, exitCode.error);
      await sleep(500);
    }
  }
}

async function readScale(origin: string, statefulSet: string): Promise<number> {
  const read = (name: string) => readFileSync(`${account}/${name}`, 'utf8').trim();
  const path = `/apis/apps/v1/namespaces/${read('namespace')}/statefulsets/${encodeURIComponent(statefulSet)}/scale`;
  const headers = { Authorization: `Bearer ${read('token')}`, Accept: 'application/json' };
  const dialing = new SecureDialing({ ca: `${account}/ca.crt` }, silentLogger);
  const { body } = await request(origin, { method: 'GET', path, headers, dialing, proxy: 'none', timeoutMs });
  const answer = Object(parseJson(body));
  if (answer.kind !== 'Scale') throw new Error(String(answer.message ?? 'the response is not a Scale object'));
  // Kubernetes leaves out a zero.
  return Number(answer.spec?.replicas ?? 0);
}
