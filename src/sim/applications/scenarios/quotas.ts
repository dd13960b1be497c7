/** Scenarios of the limits on a user's leases and watches. */
import { QuotaExceededError } from '../../../client/index.js';
import { noLimits } from '../../../quotas/rules.js';
import { outcomeOf } from '../applications.js';
import { sleep } from '../runtime.js';
import { type ClientScenario, type Script, type Way, ways } from './script.js';

const withUsers = { hasQuotas: true, tokenLifetimeMs: 300_000 };

function limit({ deployment }: Script, limits: Partial<typeof noLimits>): Promise<void> {
  deployment.quotas.rules = [
    { number: 1, subject: 'user', name: 'root', warnOnly: false, exemptUpdates: [], ...noLimits, ...limits },
  ];
  return sleep(300);
}

const resumedWatches = (way: Way): ClientScenario => ({
  ...withUsers,
  holds: `a quota refuses a new watch ${way}, and resumed ones wait for room`,
  async play(script) {
    const etcd = script.connect(way, [script.follower]);
    await limit(script, { watches: 10 });
    const keys = [...'0123456789'];
    const watches = keys.map((key) => etcd.watch(key));
    await Promise.all(watches.map(({ ready }) => ready));
    const refusal = await etcd
      .watch('new')
      .next()
      .catch((cause: unknown) => cause);
    script.atMost('other errors', !(refusal instanceof QuotaExceededError), 0);
    await limit(script, { watches: 4 });
    script.pathTo(script.follower).reset();
    await sleep(2000);
    let events = 0;
    for (const watch of watches) script.deployment.spawn(() => watch.next().then(() => events++));
    for (const key of keys) await etcd.put(key, '');
    const sent = script.counter('Watch');
    await sleep(10_000);
    script.atMost('watches beside the limit', Math.abs(events - 4), 0);
    script.atMost('attempts', sent(), 20);
    await limit(script, { watches: 10 });
    await sleep(1500);
    script.atMost('missed events', 10 - events, 0);
  },
});

export const quotaScenarios: readonly ClientScenario[] = [
  ...ways.map(resumedWatches),
  {
    ...withUsers,
    holds: 'a grant is refused exactly when the model has the limit of leases from that member',
    async play(script) {
      const { random, model } = script.deployment;
      const clients = script.members.map((member) => ({ etcd: script.bystander(member), ids: new Set<bigint>() }));
      await limit(script, { leases: 3 });
      let wrong = 0;
      for (let step = 0; step < 80; step++, await sleep(200)) {
        const { etcd, ids } = random.pick(clients);
        const live = [...model.leases.keys()].filter((id) => ids.has(id));
        if (live.length > 0 && random.oneIn(3)) await random.pick(clients).etcd.leases.revoke(random.pick(live));
        else {
          const outcome = await outcomeOf(etcd.leases.grant(500).then(({ id }) => ids.add(id)));
          if (outcome !== (live.length < 3 ? 'applied' : 'refused')) wrong++;
        }
      }
      script.atMost('wrong verdicts', wrong, 0);
    },
  },
];
