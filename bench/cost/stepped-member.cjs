// @ts-check
/**
 * `node stepped-member.cjs PROGRAM FLAG...`: runs an unchanged build of the server, one step at a time.
 *
 * The process blocks on descriptor 3 until it is told how many milliseconds have passed. It then handles all that has
 * arrived, and answers on descriptor 4 once it has nothing left to do. Files and sockets are real, but no call completes
 * in the background, so the same steps always run the same code in the same order.
 */
const fs = require('node:fs');
const { uptime } = require('node:os');
const timerPromises = require('node:timers/promises');
const { GCProfiler, getHeapStatistics } = require('node:v8');
const threads = require('node:worker_threads');
const { advance } = require('./fixed-clock.cjs');

const { setImmediate: schedule } = globalThis;
/** A member that polls for time to pass would never become idle. */
const turnsMax = 200;
let [turns, hasScheduled] = [0, false];

/** @param {(...args: unknown[]) => void} call @param {unknown[]} args */
function nextTurn(call, ...args) {
  hasScheduled = true;
  return schedule(call, ...args);
}
Object.assign(globalThis, { setImmediate: nextTurn });
Object.assign(timerPromises, { setImmediate: () => new Promise((resolve) => nextTurn(resolve)) });

for (const name of 'open close read write fsync fdatasync ftruncate readdir rm rename link copyFile utimes'.split(
  ' ',
)) {
  const callNow = Reflect.get(fs, `${name}Sync`);
  /** @type {(args: unknown[], done: (failure: unknown, result?: unknown) => void) => void} */
  const call = (args, done) => {
    try {
      nextTurn(done, null, callNow(...args));
    } catch (failure) {
      nextTurn(done, failure);
    }
  };
  Reflect.set(fs, name, (/** @type {(() => void)[]} */ ...args) => call(args, /** @type {() => void} */ (args.pop())));
  if (name !== 'open' && name in fs.promises)
    Reflect.set(
      fs.promises,
      name,
      (/** @type {unknown[]} */ ...args) =>
        new Promise((resolve, reject) =>
          call(args, (failure, result) => (failure ? reject(failure) : resolve(result))),
        ),
    );
}

/** @type {(() => void)[]} A worker gets each task only when this thread is idle, which then waits for the result. */
const workerTasks = [];
const resume = () => nextTurn(endStep);
threads.Worker = class extends threads.Worker {
  /** @override @param {unknown} message */
  postMessage(message) {
    workerTasks.push(() => {
      this.once('message', resume).ref();
      super.postMessage(message);
    });
  }

  /** @override @returns {Promise<number>} */
  terminate() {
    return new Promise((resolve) => workerTasks.push(() => super.terminate().then(resolve).then(resume)));
  }
};

const collections = new GCProfiler();
collections.start();
let freedBytes = 0;

/** All that this thread has allocated in V8's heap so far. */
function allocatedBytes() {
  for (const { beforeGC, afterGC } of collections.stop().statistics)
    freedBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  collections.start();
  return freedBytes + getHeapStatistics().used_heap_size;
}

const message = new Float64Array(1);

function endStep() {
  const isBusy = hasScheduled;
  hasScheduled = false;
  if (isBusy && ++turns < turnsMax) return void schedule(endStep);
  if (workerTasks.length > 0) return workerTasks.shift()?.();
  turns = 0;
  for (;;) {
    fs.writeSync(4, message);
    if (fs.readSync(3, message) === 0) process.exit(0);
    const ms = Number(message[0]);
    if (ms >= 0) {
      schedule(endStep);
      return advance(ms);
    }
    // A negative time marks the start or the end of a scenario. Callgrind saves its counts at each `uptime`.
    uptime();
    message[0] = allocatedBytes();
    uptime();
  }
}

process.argv.splice(1, 1);
require(String(process.argv[1]));
schedule(endStep);
