/** The worker thread behind `Links`. It runs a proxy in front of each member. */
import { connect, createServer } from 'node:net';
import { parentPort, workerData as places } from 'node:worker_threads';
import { ownersOf } from './socket-owner.js';

const ownerPauseMs = 20;
const ownerLooksMax = 10;

/** The state of each direction between two members: whether bytes pass, and with what delay. */
const ways = [];
const pipes = new Set();
/** Connections whose caller is not known yet: where each leads to, and how many looks at it are left. */
const strangers = new Map();
let isLooking = false;
let pids = [];

/** One direction of one connection. Blocked data waits here, and the sender sees a full buffer. */
class Flow {
  /** Whether the end of the connection has been passed on. */
  over = false;
  #held = [];
  /** Data in flight on a delayed link. Nothing may overtake it. */
  #late = [];

  constructor(way, source, sink) {
    this.way = way;
    this.source = source;
    this.sink = sink;
    source.on('data', (chunk) => this.#take(() => this.#write(chunk)));
    source.on('error', () => {});
    source.on('close', () => this.#take(() => this.#end()));
    sink.on('drain', () => this.flush());
  }

  #take(action) {
    const { open, delayMs } = this.way;
    if (delayMs > 0 || this.#late.length > 0) {
      this.#late.push(action);
      setTimeout(() => this.#late.shift()(), delayMs);
    } else if (open && this.#held.length === 0) {
      action();
    } else {
      this.#held.push(action);
      this.source.pause();
    }
  }

  #write(chunk) {
    if (!this.sink.write(chunk)) this.source.pause();
  }

  #end() {
    this.over = true;
    this.sink.destroySoon();
    forgetEnded();
  }

  flush() {
    if (!this.way.open) return;
    for (const action of this.#held.splice(0)) action();
    this.source.resume();
  }
}

class Pipe {
  flows = [];

  constructor(from, to, source) {
    this.from = from;
    this.to = to;
    this.source = source;
    pipes.add(this);
    source.once('close', forgetEnded);
    this.connectIfOpen();
  }

  /**
   * A pipe that was never connected is over when its source has ended. Otherwise both sides must have seen the other's
   * end.
   */
  get over() {
    return this.flows.length === 0 ? this.source.destroyed : this.flows.every(({ over }) => over);
  }

  isBetween(a, b) {
    return (this.from === a && this.to === b) || (this.from === b && this.to === a);
  }

  /** A handshake needs both directions. */
  connectIfOpen() {
    const { from, to, source } = this;
    if (this.flows.length > 0 || source.destroyed || !ways[from][to].open || !ways[to][from].open) return;
    const sink = connect({ host: '127.0.0.1', port: places[to].port, noDelay: true });
    this.flows = [new Flow(ways[from][to], source, sink), new Flow(ways[to][from], sink, source)];
    source.resume();
  }

  heal() {
    this.connectIfOpen();
    for (const flow of this.flows) flow.flush();
  }

  cut() {
    this.source.resetAndDestroy();
    for (const { source } of this.flows) source.resetAndDestroy();
  }
}

function forgetEnded() {
  for (const pipe of pipes) if (pipe.over) pipes.delete(pipe);
}

function accept(to, socket) {
  socket.on('error', () => {});
  strangers.set(socket, { to, looks: ownerLooksMax });
  if (!isLooking) void identify();
}

/** Looks for the callers of all connections at once, until none is left. */
async function identify() {
  isLooking = true;
  for (; strangers.size > 0; await sleep(ownerPauseMs)) {
    const owners = ownersOf([...strangers.keys()], pids);
    for (const [i, [socket, stranger]] of [...strangers].entries()) {
      const from = pids.indexOf(owners[i]);
      const isOver = socket.destroyed || --stranger.looks === 0;
      if (from < 0 && !isOver) continue;
      strangers.delete(socket);
      if (from < 0) socket.destroy();
      else new Pipe(from, stranger.to, socket);
    }
  }
  isLooking = false;
}

const orders = {
  pids(list) {
    pids = list;
    // A member that joins later may have no proxy, or have a proxy before it has a process.
    const all = [...(list.length > places.length ? list : places).keys()];
    for (const from of all) {
      ways[from] ??= [];
      for (const to of all) ways[from][to] ??= { open: true, delayMs: 0 };
    }
  },
  blackhole({ from, to }) {
    ways[from][to].open = false;
  },
  delay({ from, to, delayMs }) {
    ways[from][to].delayMs = delayMs;
  },
  cut({ from, to }) {
    for (const pipe of pipes) if (pipe.isBetween(from, to)) pipe.cut();
  },
  heal() {
    for (const way of ways.flat()) Object.assign(way, { open: true, delayMs: 0 });
    for (const pipe of pipes) pipe.heal();
  },
};

parentPort.on('message', (message) => {
  for (const [order, details] of Object.entries(message)) orders[order](details);
});
await Promise.all(places.map(listen));
parentPort.postMessage('ready');

function listen({ proxyPort }, to) {
  const server = createServer({ pauseOnConnect: true, noDelay: true }, (socket) => accept(to, socket));
  return new Promise((resolve, reject) => {
    server.on('error', reject);
    server.listen(proxyPort, '127.0.0.1', resolve);
  });
}

function sleep(ms) {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
