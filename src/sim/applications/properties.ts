/**
 * What the client, the recipes and the proxy guarantee. Each seed checks the properties that its workloads cover.
 *
 * The three properties of availability (`leaseSurvives`, `callsMove` and `watchesMove`) hold while at most one member
 * or the network to it is faulty. Their time bounds exclude leader elections, and allow four extra pauses for a program
 * that blocks its event loop. All other properties hold under any combination of faults.
 */
export const properties = {
  leaseSurvives: 'a lease of 10 s survives one faulty member, and answers that take up to 4 s',
  leaseAborts: "a lease's signal aborts before the cluster expires it, unless its program is paused",
  leaseTrust: 'a client never trusts a lease for longer than the leader keeps it',
  renewalLoad: 'a lease is renewed three times per TTL, plus six times for each fault and once for each retry',
  callsMove: 'a busy client completes the calls that it makes 3 s or more after a member has failed',
  callLoad: 'a write reaches the members once, and a read twice, plus once for each retry',
  writeOutcome: 'a write is applied at most once, and only if it succeeds or reports `outcomeUnknown`',
  conditionalWrite: '`create` and `replace` write only over the state that they name, and say whether they did',
  expiringWrite:
    'a key that a transaction writes with a TTL has a lease until then, also after an `stm` has rewritten it',
  namedReads: '`getMany` returns the state at one current revision',
  readsCurrent: 'a read sees every write that was committed before it began',
  watchOrder: 'a watch has no gap and no repeat',
  watchesMove: 'a watch delivers each change within 14 s, or 45 s if a compaction has passed an idle watch',
  progressTrue: 'a watch is told of progress only up to a revision that it has all events of, and never backwards',
  watchesApart: 'in a healthy cluster, no other client of the proxy delays a live watch or its progress, or ends it',
  mirror: 'a mirror ends up equal to the store',
  lock: 'a lock has one holder, and its fencing tokens grow',
  semaphore: 'a semaphore has no more holders than its size',
  readWriteLock: 'a writer excludes all other holders',
  election: "a leader's value never goes back to one that it has replaced",
  cleanUp: 'a wait that is given up leaves no key behind',
  barrier: 'a barrier that was held and released stays open',
  doubleBarrier: 'a double barrier opens only when all participants have arrived',
  queue: 'an item is done at least once if it was added, and never if its addition failed for certain',
  jobAdding: 'an item is added as reported, and in one revision with the other writes of its transaction',
  jobIds: 'no two items have one ID, and an ID is reported in use only if an item had it during the call',
  jobAttempts:
    'an item is handled, canceled, failed on purpose, or kept with its last error after exactly its attempts',
  jobReports: 'a worker reports each attempt that throws, fails for good or exceeds its time limit, once',
  jobTimeLimit: "at its time limit an item's signal aborts, and a later `done` writes nothing",
  jobPostponing: 'a postponement uses no attempt',
  jobIsolation: 'an item runs its last attempt alone if the previous one ended with its lease',
  jobLookup: 'a look-up shows the item that had the ID at one moment during the call, in its state',
  jobCanceling: 'a cancellation that succeeds has deleted an item that no worker held',
  jobWorker: 'a worker keeps to its concurrency, outlives any outage, and finishes its items when it is closed',
  jobCounts: 'the counts of a queue were true at one moment during the call',
  goQueue: 'an item is lost only by a `take` that reports `outcomeUnknown`, and a priority queue adds it once',
  topic: 'a subscriber gets each message once and in order, and its stored position never goes back',
  tasks: 'a submitted task gets its own result, and its progress never goes back',
  schedule: 'a job that skips missed runs never runs twice for one time, and its stored time never goes back',
  presence: 'a service or a fleet ends up listing exactly those that have not left',
  counter: 'an addition counts once if it succeeds, at most once after `outcomeUnknown`, and otherwise never',
  rateLimiter: 'in any span of time, a rate limiter allows no more than its limit and the refill of that span',
  indexEntries: "at every revision, a built index has exactly its records' entries, with their leases",
  uniqueIndex: 'no two records ever share a value of a unique index',
  indexLookup: 'a look-up returns exactly the records that had its value at one revision during the call',
  oneTransaction:
    "an indexed record, a job and a count change in one revision, as reported, and only the caller's conditions decide",
  fairness:
    'in a healthy cluster, a distant client rewrites a key within 2.5 s, however busy one or many near ones keep it',
  progress: 'every wait ends within 60 s of the last fault',
} as const;

export type Property = keyof typeof properties;
