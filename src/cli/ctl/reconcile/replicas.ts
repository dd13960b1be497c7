/** Asks the API server of Kubernetes how many replicas a StatefulSet should have, as the service account of this pod. */
import { readFileSync } from 'node:fs';
import { get } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { faultText } from '../../../base/fault.js';
import { parseJson } from '../../../base/json.js';
import { exitCode, Failure } from '../failure.js';

const account = '/var/run/secrets/kubernetes.io/serviceaccount';
/** A pod that only restarts waits for this too, so it is short. */
const timeoutMs = 4000;
const attemptsMax = 3;

export async function replicasOf(statefulSet: string): Promise<number> {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
  if (!host || !port) throw new Failure('this runs in a pod, where KUBERNETES_SERVICE_HOST is set', exitCode.error);
  for (let attempt = 1; ; attempt++) {
    try {
      return await ask(host, port, statefulSet);
    } catch (cause) {
      if (attempt === attemptsMax)
        throw new Failure(`cannot read the replicas of ${statefulSet}: ${faultText(cause)}`, exitCode.error);
      await sleep(500);
    }
  }
}

async function ask(host: string, port: string, statefulSet: string): Promise<number> {
  const read = (name: string) => readFileSync(`${account}/${name}`, 'utf8').trim();
  const path = `/apis/apps/v1/namespaces/${read('namespace')}/statefulsets/${encodeURIComponent(statefulSet)}/scale`;
  const headers = { Authorization: `Bearer ${read('token')}`, Accept: 'application/json' };
  const options = { host, port, path, headers, ca: read('ca.crt'), signal: AbortSignal.timeout(timeoutMs) };
  const body = await new Promise<string>((resolve, reject) => {
    get({ ...options, agent: false }, (response) => resolve(text(response))).on('error', reject);
  });
  const answer = Object(parseJson(body));
  if (answer.kind !== 'Scale') throw new Error(String(answer.message ?? 'the answer is no Scale'));
  // Kubernetes leaves out a zero.
  return Number(answer.spec?.replicas ?? 0);
}
