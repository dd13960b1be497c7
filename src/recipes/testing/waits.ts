/**
 * All public calls of the client and of the recipes that can wait, by the names that the references give them.
 *
 * Each entry prepares what it needs while the cluster works, and returns the call.
 */
import {
  type Etcd,
  type Limits,
  type Namespace,
  retry,
  untilChanged,
  untilDeleted,
  WaitQueue,
} from '../../client/index.js';
import * as recipes from '../index.js';

export type Wait = (limits: Limits) => Promise<unknown>;
/** `keys` is a namespace of `etcd` that no other entry uses. */
export type Prepare = (keys: Namespace, etcd: Etcd) => Wait | Promise<Wait>;

/** No wait may end because a lease does. */
const lasting = { ttlSeconds: 600 };
const never = () => new Promise<never>(() => {});

/** For a call that needs nothing. */
const plain =
  (call: (keys: Namespace, limits: Limits, etcd: Etcd) => Promise<unknown>): Prepare =>
  (keys, etcd) =>
  (limits) =>
    call(keys, limits, etcd);

/** For a call of something that must be made first. */
const made =
  <Thing>(
    make: (keys: Namespace) => Thing,
    call: (thing: Awaited<Thing>, limits: Limits) => Promise<unknown>,
  ): Prepare =>
  async (keys) => {
    const thing = await make(keys);
    return (limits) => call(thing, limits);
  };

const leadership = (keys: Namespace) => keys.election('x').campaign('', lasting);
const acquired = (keys: Namespace) => new WaitQueue(keys, 'x').wait('', lasting);
const registration = (keys: Namespace) => recipes.service(keys, 'x').register('a', lasting);
const heartbeat = (keys: Namespace) => recipes.fleet(keys, 'x').join('a', () => 1, lasting);

async function item(keys: Namespace) {
  await recipes.queue(keys, 'x').add('a');
  return recipes.queue(keys, 'x').take(lasting);
}

async function assignedTask(keys: Namespace) {
  await recipes.tasks(keys, 'x').submit(1);
  return new Promise<recipes.AssignedTask<unknown, unknown>>((resolve) => {
    const work = (task: recipes.AssignedTask<unknown, unknown>) => {
      resolve(task);
      return never();
    };
    void recipes.tasks(keys, 'x').work(work, lasting);
  });
}

const admin: Record<string, Prepare> = {
  'Auth.enable': plain((_, limits, { auth }) => auth.enable(limits)),
  'Auth.disable': plain((_, limits, { auth }) => auth.disable(limits)),
  'Auth.isEnabled': plain((_, limits, { auth }) => auth.isEnabled(limits)),
  'Auth.addUser': plain((_, limits, { auth }) => auth.addUser('x', 'x', limits)),
  'Auth.deleteUser': plain((_, limits, { auth }) => auth.deleteUser('x', limits)),
  'Auth.changePassword': plain((_, limits, { auth }) => auth.changePassword('x', 'x', limits)),
  'Auth.users': plain((_, limits, { auth }) => auth.users(limits)),
  'Auth.rolesOf': plain((_, limits, { auth }) => auth.rolesOf('x', limits)),
  'Auth.grantRole': plain((_, limits, { auth }) => auth.grantRole('x', 'x', limits)),
  'Auth.revokeRole': plain((_, limits, { auth }) => auth.revokeRole('x', 'x', limits)),
  'Auth.addRole': plain((_, limits, { auth }) => auth.addRole('x', limits)),
  'Auth.deleteRole': plain((_, limits, { auth }) => auth.deleteRole('x', limits)),
  'Auth.roles': plain((_, limits, { auth }) => auth.roles(limits)),
  'Auth.permissionsOf': plain((_, limits, { auth }) => auth.permissionsOf('x', limits)),
  'Auth.grantPermission': plain((_, limits, { auth }) => auth.grantPermission('x', 'read', 'x', limits)),
  'Auth.revokePermission': plain((_, limits, { auth }) => auth.revokePermission('x', 'x', limits)),
  'Cluster.members': plain((_, limits, { cluster }) => cluster.members(limits)),
  'Cluster.add': plain((_, limits, { cluster }) => cluster.add([], limits)),
  'Cluster.remove': plain((_, limits, { cluster }) => cluster.remove(1n, limits)),
  'Cluster.update': plain((_, limits, { cluster }) => cluster.update(1n, [], limits)),
  'Cluster.promote': plain((_, limits, { cluster }) => cluster.promote(1n, limits)),
  'Maintenance.status': plain((_, limits, { maintenance }) => maintenance.status(limits)),
  'Maintenance.snapshot': plain((_, limits, { maintenance }) => maintenance.snapshot(limits).next()),
  'Maintenance.defragment': plain((_, limits, { maintenance }) => maintenance.defragment(limits)),
  'Maintenance.hash': plain((_, limits, { maintenance }) => maintenance.hash(limits)),
  'Maintenance.moveLeader': plain((_, limits, { maintenance }) => maintenance.moveLeader(1n, limits)),
  'Maintenance.alarms': plain((_, limits, { maintenance }) => maintenance.alarms(limits)),
  'Maintenance.disarm': plain((_, limits, etcd) => etcd.maintenance.disarm({ memberId: 1n, kind: 'noSpace' }, limits)),
  'Maintenance.downgrade': plain((_, limits, { maintenance }) => maintenance.downgrade('cancel', '', limits)),
  'Etcd.compact': plain((_, limits, etcd) => etcd.compact(1, limits)),
};

const client: Record<string, Prepare> = {
  'Collection.get': plain((keys, limits) => keys.get('x', limits)),
  'Collection.list': plain((keys, limits) => keys.list('x', limits)),
  'Collection.range': plain((keys, limits) => keys.range('x', limits).next()),
  'Collection.count': plain((keys, limits) => keys.count('x', limits)),
  'Collection.put': plain((keys, limits) => keys.put('x', '', limits)),
  'Collection.attach': plain((keys, limits) => keys.attach('x', undefined, limits)),
  'Collection.delete': plain((keys, limits) => keys.delete('x', limits)),
  'Collection.update': plain((keys, limits) => keys.update('x', () => '', limits)),
  'Collection.watch': plain((keys, limits) => keys.watch('x', limits).next()),
  'Collection.follow': plain(async (keys, limits) => {
    for await (const _ of keys.follow('x', limits));
  }),
  'Collection.mirror': plain((keys, limits) => keys.mirror('x', limits).ready),
  'Namespace.stm': plain((keys, limits) => keys.stm((stm) => stm.get(keys.at('x')), limits)),
  'Namespace.lease': plain((keys, limits) => keys.lease(600, limits)),
  'Namespace.lock': plain((keys, limits) => keys.lock('x', limits)),
  'Namespace.tryLock': plain((keys, limits) => keys.tryLock('x', limits)),
  'Txn.commit': plain((keys, limits) => keys.txn().commit(limits)),
  'Lease.revoke': made(
    (keys) => keys.lease(600),
    (lease, limits) => lease.revoke(limits),
  ),
  'Leases.grant': plain((keys, limits) => keys.leases.grant(600, limits)),
  'Leases.keepAlive': plain((keys, limits) => keys.leases.keepAlive(1n, limits)),
  'Leases.revoke': plain((keys, limits) => keys.leases.revoke(1n, limits)),
  'Leases.status': plain((keys, limits) => keys.leases.status(1n, limits)),
  'Leases.list': plain((keys, limits) => keys.leases.list(limits)),
  'Election.campaign': plain((keys, limits) => keys.election('x').campaign('', limits)),
  'Election.leader': plain((keys, limits) => keys.election('x').leader(limits)),
  'Election.observe': plain((keys, limits) => keys.election('x').observe(limits).next()),
  'Leadership.proclaim': made(leadership, (held, limits) => held.proclaim('', limits)),
  'Leadership.resign': made(leadership, (held, limits) => held.resign(limits)),
  'LockHandle.release': made(
    async (keys) => keys.lock('x', { lease: await keys.lease(600) }),
    (lock, limits) => lock.release(limits),
  ),
  'Acquired.leave': made(acquired, ({ leave }, limits) => leave(limits)),
  'WaitQueue.wait': plain((keys, limits) => new WaitQueue(keys, 'x').wait('', limits)),
  'WaitQueue.tryAcquire': plain((keys, limits) => new WaitQueue(keys, 'x').tryAcquire('', limits)),
  'WaitQueueEntry.leave': made(acquired, ({ entry }, limits) => entry.leave(limits)),
  'WaitQueueEntry.untilDeleted': made(acquired, ({ entry }, limits) => entry.untilDeleted(limits)),
  'Mirror.reached': made(
    (keys) => keys.mirror('x'),
    (mirror, limits) => mirror.reached(1e9, limits),
  ),
  'Watch.reached': made(
    (keys) => keys.watch('x'),
    (watch, limits) => watch.reached(1e9, limits),
  ),
  retry: plain((keys, limits) => retry((signal) => keys.get('x', { signal }), limits)),
  untilChanged: plain((keys, limits) => untilChanged(keys, 'x', limits)),
  untilDeleted: plain((keys, limits) => untilDeleted(keys, { key: 'x', createRevision: 1, revision: 1 }, limits)),
};

const recipeWaits: Record<string, Prepare> = {
  'Barrier.hold': plain((keys, limits) => recipes.barrier(keys, 'x').hold(limits)),
  'Barrier.release': plain((keys, limits) => recipes.barrier(keys, 'x').release(limits)),
  'Barrier.wait': plain((keys, limits) => recipes.barrier(keys, 'x').wait(limits)),
  'DoubleBarrier.enter': plain((keys, limits) => recipes.doubleBarrier(keys, 'x', 1).enter(limits)),
  'BarrierEntry.leave': made(
    (keys) => recipes.doubleBarrier(keys, 'x', 1).enter(lasting),
    (entry, limits) => entry.leave(limits),
  ),
  'BarrierEntry.release': made(
    (keys) => recipes.doubleBarrier(keys, 'x', 1).enter(lasting),
    (entry, limits) => entry.release(limits),
  ),
  'Semaphore.acquire': plain((keys, limits) => recipes.semaphore(keys, 'x', 1).acquire(limits)),
  'ReadWriteLock.read': plain((keys, limits) => recipes.readWriteLock(keys, 'x').read(limits)),
  'ReadWriteLock.write': plain((keys, limits) => recipes.readWriteLock(keys, 'x').write(limits)),
  'GoQueue.add': plain((keys, limits) => recipes.goQueue(keys, 'x').add('a', limits)),
  'GoQueue.take': plain((keys, limits) => recipes.goQueue(keys, 'x').take(limits)),
  'GoPriorityQueue.add': plain((keys, limits) => recipes.goPriorityQueue(keys, 'x').add('a', 0, limits)),
  'GoPriorityQueue.take': plain((keys, limits) => recipes.goPriorityQueue(keys, 'x').take(limits)),
  'Queue.add': plain((keys, limits) => recipes.queue(keys, 'x').add('a', limits)),
  'Queue.addAll': plain((keys, limits) => recipes.queue(keys, 'x').addAll(['a'], limits)),
  'Queue.take': plain((keys, limits) => recipes.queue(keys, 'x').take(limits)),
  'Queue.items': plain((keys, limits) => recipes.queue(keys, 'x').items(limits).next()),
  'Queue.start': plain((keys, limits) => recipes.queue(keys, 'x').start(limits)),
  'Queue.size': plain((keys, limits) => recipes.queue(keys, 'x').size(limits)),
  'Item.done': made(item, (taken, limits) => taken.done(limits)),
  'Item.release': made(item, (taken, limits) => taken.release(limits)),
  'Topic.publish': plain((keys, limits) => recipes.topic(keys, 'x').publish(1, limits)),
  'Topic.subscribe': plain((keys, limits) => recipes.topic(keys, 'x').subscribe(limits)),
  'Tasks.submit': plain((keys, limits) => recipes.tasks(keys, 'x').submit(1, limits)),
  'Tasks.work': plain((keys, limits) => recipes.tasks(keys, 'x').work(() => {}, limits)),
  'Task.result': plain((keys, limits) => recipes.tasks(keys, 'x').task('a').result(limits)),
  'Task.cancel': plain((keys, limits) => recipes.tasks(keys, 'x').task('a').cancel(limits)),
  'AssignedTask.report': made(assignedTask, ({ report }, limits) => report(1, limits)),
  'Worker.leave': made(
    (keys) => recipes.tasks(keys, 'x').work(() => {}, lasting),
    (worker, limits) => worker.leave(limits),
  ),
  'Service.register': plain((keys, limits) => recipes.service(keys, 'x').register('a', limits)),
  'Service.instances': plain((keys, limits) => recipes.service(keys, 'x').instances(limits).ready),
  'Instances.waitFor': plain((keys, limits) => recipes.service(keys, 'x').instances().waitFor(limits)),
  'Instances.use': plain((keys, limits) => recipes.service(keys, 'x').instances().use(never, limits)),
  'Presence.set': made(registration, (presence, limits) => presence.set(1, limits)),
  'Presence.leave': made(registration, (presence, limits) => presence.leave(limits)),
  'Fleet.join': plain((keys, limits) => recipes.fleet(keys, 'x').join('a', () => 1, limits)),
  'Fleet.remove': plain((keys, limits) => recipes.fleet(keys, 'x').remove('a', limits)),
  'Fleet.view': plain((keys, limits) => recipes.fleet(keys, 'x').view(limits).ready),
  'Roster.until': made(
    (keys) => recipes.fleet(keys, 'x').view(),
    (view, limits) => view.until(() => undefined, limits),
  ),
  'Heartbeat.report': made(heartbeat, (joined, limits) => joined.report(limits)),
  'Heartbeat.leave': made(heartbeat, (joined, limits) => joined.leave(limits)),
  'Schedule.stop': async (keys) => {
    let schedule: recipes.Schedule;
    await new Promise((began) => {
      schedule = recipes.schedule(
        keys,
        'x',
        { everySeconds: 0.01 },
        () => Promise.resolve(began(0)).then(never),
        lasting,
      );
    });
    return (limits) => schedule.stop(limits);
  },
  // An abort is the normal end of this one.
  whileLeading: plain((keys, limits) =>
    recipes.whileLeading(keys, 'x', limits, never).then(() => limits.signal?.throwIfAborted()),
  ),
};

export const waits: Readonly<Record<string, Prepare>> = { ...admin, ...client, ...recipeWaits };
