/** Workloads of queues, topics, tasks, schedules and registrations. */
import * as recipes from '../../../recipes/index.js';
import { findMisreport, type Outcome, outcomeOf, untilApplied, type Workload } from '../applications.js';

export const queues: Workload = (run) => {
  const [producer, ...workers] = run.all;
  const outcomes: Outcome[] = [];
  run.loop(producer, 'a producer', async (etcd) => {
    outcomes.push(await outcomeOf(recipes.queue(etcd, 'queue').add(`${outcomes.length}`, run.randomLimits())));
  });
  for (const worker of workers)
    run.start(worker, async (etcd) => {
      for await (const item of recipes.queue(etcd, 'queue').items({ ttlSeconds: 4 })) {
        await run.pause();
        await outcomeOf(item.done(etcd.at(`done/${item.text()};`).put('')));
      }
    });
  run.eventually('queue', () => findMisreport(outcomes, (at) => run.changes(`done/${at};`).length, Infinity));
};

export const goQueues: Workload = (run) => {
  const [taker, ...producers] = run.all;
  const hasPriorities = run.random.oneIn(2);
  const outcomes: Outcome[] = [];
  for (const producer of producers)
    run.loop(producer, 'a producer', async (etcd) => {
      await run.pause();
      const at = outcomes.push('unknown') - 1;
      outcomes[at] = await outcomeOf(
        hasPriorities
          ? recipes.goPriorityQueue(etcd, 'go').add(`${at}`, 1, run.randomLimits())
          : recipes.goQueue(etcd, 'go').add(`${at}`, run.randomLimits()),
      );
    });
  const taken = new Set<string | undefined>();
  let unknownTakes = 0;
  run.loop(taker, 'a taker', async (etcd) => {
    const taking = recipes.goQueue(etcd, 'go').take({ ttlSeconds: 4, timeoutMs: 9000, ...run.randomLimits() });
    if ((await outcomeOf(taking.then((pair) => taken.add(pair.text())))) === 'unknown') unknownTakes++;
  });
  const keysOf = (at: number) =>
    new Set(run.changes('go/').flatMap(({ key, value }) => (value === `${at}` ? key : [])));
  run.eventually('goQueue', () => findMisreport(outcomes, (at) => keysOf(at).size));
  run.eventually('goQueue', () => {
    const kept = new Set([...taken, ...run.keysIn('go/').map(({ value }) => value)]);
    const lost = outcomes.filter((outcome, at) => outcome === 'applied' && !kept.has(`${at}`)).length;
    return lost > unknownTakes && `${lost} items are lost, and ${unknownTakes} takes were in doubt`;
  });
};

export const topics: Workload = (run) => {
  const [publisher, subscriber] = run.all;
  const topic = recipes.topic<number>(publisher.etcd, 'topic');
  const outcomes: Outcome[] = [];
  const received: number[] = [];
  run.loop(publisher, 'a publisher', async () => {
    outcomes.push(await outcomeOf(topic.publish(outcomes.length, run.randomLimits())));
  });
  run.start(subscriber, async (etcd) => {
    const messages = await recipes.topic<number>(etcd, 'topic').subscribe({ name: 'reader', after: 0 });
    for await (const { value } of messages) received.push(value);
  });
  const published = () => run.changes('topic/messages/').map(({ value }) => value);
  run.eventually('topic', () => `${received}` !== `${published()}` && `it got ${received} for ${published()}`);
  run.eventually('topic', () => findMisreport(outcomes, (at) => received.filter((value) => value === at).length));
  run.checkMonotonic('topic', 'topic/readers/');
};

export const tasks: Workload = (run) => {
  const [submitter, ...workers] = run.all;
  const handler: recipes.TaskHandler<number, number, number> = async ({ input, report }) => {
    for (const progress of [1, 2]) await report(progress).then(() => run.pause());
    return input;
  };
  for (const application of workers)
    run.start(application, async (etcd) => {
      const pool = recipes.tasks<number, number, number>(etcd, 'tasks');
      const worker = await untilApplied(() => pool.work(handler, { name: 'worker', ttlSeconds: 4, maxAttempts: 100 }));
      worker.on('error', (cause) => run.deployment.fail(cause));
    });
  const outcomes: Outcome[] = [];
  run.loop(submitter, 'a task', async (etcd) => {
    const at = outcomes.length;
    const submitted = recipes.tasks<number, number>(etcd, 'tasks').submit(at, { ...run.randomLimits(), id: `${at};` });
    outcomes.push(await outcomeOf(submitted));
    const result = await (await submitted).result().catch((cause: Error) => cause.message);
    run.check('tasks', result === at || /cannot be stored|lease not found/.test(`${result}`), `${at} gave ${result}`);
  });
  const copiesOf = (at: number) => run.changes(`tasks/board/tasks/${at};`).filter(({ version }) => version > 0).length;
  run.eventually('tasks', () => findMisreport(outcomes, copiesOf));
  run.checkMonotonic('tasks', 'tasks/reports/');
};

export const schedules: Workload = (run) => {
  const times = new Set<number>();
  let lastMs = 0;
  const job = ({ due }: recipes.ScheduledRun) => {
    run.check('schedule', !times.has(+due), `it ran twice for ${due.toISOString()}`);
    times.add(+due);
    lastMs = run.nowMs;
  };
  for (const application of run.all.slice(1))
    run.start(application, async (etcd) => {
      const schedule = recipes.schedule(etcd, 'schedule', { everySeconds: 1 }, job, { missed: 'skip', ttlSeconds: 6 });
      schedule.on('error', (cause) => run.deployment.fail(cause));
    });
  run.eventually('progress', () => run.nowMs - lastMs > 2000 && 'the schedule stands still');
  run.checkMonotonic('schedule', 'schedule/last', (time) => Number(time.replace(/\D/g, '').slice(2)));
};

export const registrations: Workload = (run) => {
  const [viewer, ...servers] = run.all;
  for (const [at, server] of servers.entries())
    run.start(server, (etcd) =>
      untilApplied(() => recipes.service(etcd, 'service').register(`${at}`, { ttlSeconds: 4 })),
    );
  run.start(viewer, async (etcd) => {
    const instances = recipes.service(etcd, 'service').instances();
    run.eventually('presence', () => instances.size !== 2 && `${instances.size} of 2 instances are listed`);
  });
  const left = new Set<string>();
  let count = 0;
  run.loop(viewer, 'a machine', async (etcd) => {
    const id = `${count++}`;
    const heartbeat = await recipes.fleet(etcd, 'fleet').join(id, () => 0, { everySeconds: 1, ttlSeconds: 4 });
    await run.pause().then(() => run.pause());
    await heartbeat.leave();
    left.add(`fleet/reports/${id}`);
  });
  run.eventually('presence', () => run.keysIn('fleet/').some(({ key }) => left.has(key)) && 'one that left is listed');
};
