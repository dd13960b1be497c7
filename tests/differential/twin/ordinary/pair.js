/**
 * A Go etcd and a Quorate member that start empty and get the same requests.
 *
 * Both must answer a call before the next one is sent, so they see the same order. Watchers follow both servers all the
 * time.
 */
import { appendFileSync } from 'node:fs';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { grpcCode } from '../../../../dist/wire/grpc/service.js';
import { Client } from '../../../harness/client.js';
import { startTwin } from '../members.js';
import { difference, shown } from './answers.js';
import { History } from './history.js';

const kinds = ['etcd', 'quorate'];

/** The servers responded differently. The message says how, and to which request. */
export class Difference extends Error {}

export class Pair {
  /** The number of calls with equal responses. */
  calls = 0;
  /** Describes the last call. */
  asked = () => 'nothing';
  #sides;
  #live;

  static async start(scope, flags) {
    const pair = new Pair();
    pair.#sides = await Promise.all(kinds.map((kind) => Side.start(kind, scope, flags)));
    pair.#live = new History(pair.#clients, 2);
    return pair;
  }

  get #clients() {
    return this.#sides.map(({ client }) => client);
  }

  /** Returns the response, as the Go etcd gave it, or undefined if both servers refused the call in the same way. */
  async ask(method, fields) {
    const request = create(method.input, fields);
    const bytes = toBinary(method.input, request);
    this.asked = () => `${method.name} ${shown(request)}`;
    const answers = await Promise.all(this.#clients.map((client) => client.ask(method, bytes)));
    const found = difference(method, request, answers);
    if (found !== undefined) throw new Difference(told(method, request, answers, found));
    this.calls++;
    return answers[0].code === grpcCode.ok ? fromBinary(method.output, answers[0].bytes) : undefined;
  }

  /** Compares the events that the watchers have received up to the newest revision. */
  async compareLive(revision) {
    const found = await this.#live.difference(revision);
    if (found !== undefined) throw new Difference(found);
  }

  /** Compares the events that new watchers receive from an earlier revision on. */
  async compareHistory(from, revision) {
    const history = new History(this.#clients, from);
    const found = await history.difference(revision);
    history.close();
    if (found !== undefined) throw new Difference(found);
  }

  /** Stops the servers of the given kinds with a signal and restarts them on their data. */
  async restart(chosen, signal) {
    const restarts = this.#sides.map(async (side, at) => {
      if (!chosen.includes(side.kind)) return;
      this.#live.pause(at);
      await side.restart(signal);
      this.#live.goOn(at, side.client);
    });
    await Promise.all(restarts);
  }

  /** The last lines of both servers' logs. */
  lastWords() {
    return this.#sides
      .map(({ kind, server }) => `last lines of ${kind}'s log: ${server.process.tail.slice(-1500)}`)
      .join('\n');
  }

  async stop() {
    this.#live.close();
    await Promise.all(this.#sides.map((side) => side.stop('SIGTERM')));
  }
}

class Side {
  static async start(kind, scope, flags) {
    const side = new Side();
    side.kind = kind;
    side.server = await startTwin(scope, kind, { flags });
    side.client = await Client.connect(side.server.port);
    return side;
  }

  async restart(signal) {
    await this.stop(signal);
    appendFileSync(this.server.logFile, `--- ended by ${signal}, started again\n`);
    await this.server.start().ready();
    this.client = await Client.connect(this.server.port);
  }

  async stop(signal) {
    this.client.close();
    await this.server.stop(signal);
  }
}

function told(method, request, answers, found) {
  const [etcd, quorate] = answers.map(({ code, text, bytes }) =>
    code === grpcCode.ok ? shown(fromBinary(method.output, bytes)) : `${code} ${text}`,
  );
  return `${method.name} ${shown(request)}\n  differs in ${found}\n  etcd:    ${etcd}\n  quorate: ${quorate}`;
}
