/** Scenarios of failover with the client's options, with logins, and in programs that block their event loop. */
import { tokenOf } from '../../../proxy/grpc/identity.js';
import { clientStyles, keepBusy } from '../client-styles.js';
import type { ClientOptions } from '../deployment.js';
import { Program, sleep } from '../runtime.js';
import type { ClientScenario, Script } from './script.js';

const lockWaiterFailover = (style: string, options: ClientOptions, blockMs = 0): ClientScenario => ({
  name: `a lock's waiter leaves a member whose disk hangs, in a client that is ${style}`,
  async run(script) {
    const { deployment } = script;
    const [etcd, program] = [script.connect('directly', script.members, options), new Program(deployment.runtime)];
    const held = await script.bystander().lock('lock');
    let acquiredMs = Number.POSITIVE_INFINITY;
    deployment.spawn(() => etcd.lock('lock').then(() => (acquiredMs = script.nowMs), ignore), program);
    await sleep(3000);
    if (blockMs > 0) keepBusy(deployment, program, blockMs, () => acquiredMs > script.nowMs);
    const [startedMs, limitMs] = [script.nowMs, 13_000 + 6 * blockMs];
    const during = script.fault('diskHung', script.follower, limitMs + 1000);
    await held.release().then(() => during);
    script.atMost('time', acquiredMs - startedMs, limitMs);
  },
});

const ignore = () => {};

/** Checks that probes carry a token. Otherwise etcd uses the client certificate's name, and logs an error. */
async function checkProbes(script: Script): Promise<void> {
  const tokens: string[] = [];
  for (const member of script.members)
    member.override = (method, call) => void (method === 'Range' && tokens.push(tokenOf(call)));
  await sleep(25_000);
  script.atMost('missing probes', tokens.length < 2, 0);
  script.atMost('without a token', tokens.filter((token) => token === '').length, 0);
}

export const styleScenarios: readonly ClientScenario[] = [
  lockWaiterFailover(Object.keys(clientStyles).join(', '), Object.assign({}, ...Object.values(clientStyles))),
  lockWaiterFailover('busy for 1100 ms at a time', {}, 1100),
  {
    name: 'the probes of an idle client carry its token, and the expiry of that does not make it move',
    tokenLifetimeMs: 6000,
    async run(script) {
      await script.connect().watch('idle').ready;
      const created = script.requestCounter('Watch');
      await checkProbes(script);
      script.atMost('moves', created(), 0);
    },
  },
  {
    name: "the probes of an idle proxy carry a client's token",
    tokenLifetimeMs: 300_000,
    async run(script) {
      await script.connect('through the proxy').watch('idle').ready;
      await sleep(1000).then(() => checkProbes(script));
    },
  },
];
