/**
 * `node bench/polls.js [--polls 5000] [--rate 2000] [--seconds 10]`
 *
 * Many clients wait for changes through the v2 API, each for those of a key of its own, while others write at a fixed
 * rate. Prints how long it takes from a write until its waiting client knows of it, for an etcd 3.4 and for Quorate. A
 * client asks again from the index after the last one, so it must learn of every change, in order.
 */
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { startMember } from '../tests/harness/member.js';
import { cpuSeconds, residentMiB } from '../tests/harness/resource-usage.js';
import { processScope } from '../tests/harness/scope.js';
import { Latencies } from './latencies.js';

const { values } = parseArgs({
  options: {
    polls: { type: 'string', default: '5000' },
    rate: { type: 'string', default: '2000' },
    seconds: { type: 'string', default: '10' },
  },
});
const polls = Number(values.polls);
const rate = Number(values.rate);
const seconds = Number(values.seconds);
const writersCount = 50;
const stepMs = 5;
const patienceMs = 60_000;
const headEnd = '\r\n\r\n';

/** Sends requests on one connection, one after the other, and passes on the bodies of the responses. */
class Line {
  #socket;
  #response = '';
  #answered;

  constructor(port) {
    this.#socket = connect({ port, host: '127.0.0.1', noDelay: true });
    this.#socket.setEncoding('latin1').on('data', (text) => this.#received(text));
    this.#socket.on('error', () => {});
  }

  ask(method, target, body, answered) {
    this.#answered = answered;
    const length = body === '' ? '' : `Content-Length: ${body.length}\r\n`;
    const type = 'Content-Type: application/x-www-form-urlencoded';
    this.#socket.write(`${method} ${target} HTTP/1.1\r\nHost: h\r\n${type}\r\n${length}\r\n${body}`);
  }

  /** Long polls have chunks, which are small enough to be read as one line of JSON. */
  #received(text) {
    this.#response += text;
    const end = this.#response.indexOf(headEnd);
    if (end < 0) return;
    const [, length] = /\r\ncontent-length: (\d+)/i.exec(this.#response) ?? [];
    const bodyAt = end + headEnd.length;
    const isWhole =
      length === undefined
        ? this.#response.endsWith(`\r\n0${headEnd}`)
        : this.#response.length >= bodyAt + Number(length);
    if (!isWhole) return;
    const body = this.#response.slice(bodyAt);
    this.#response = '';
    this.#answered(body);
  }

  close() {
    this.#socket.destroy();
  }
}

const indexOf = (body) => Number(/"modifiedIndex":(\d+)/.exec(body)?.[1]);
const numberOf = (body) => Number(/"value":"(\d+)"/.exec(body)?.[1]);

async function measure({ port, process: { pid } }) {
  const latencies = new Latencies();
  const sentMs = [];
  let heard = 0;
  let wrong = 0;
  const waiters = Array.from({ length: polls }, (_, i) => {
    const line = new Line(port);
    let last = -1;
    const wait = (since) =>
      line.ask('GET', `/v2/keys/polled/${i}?wait=true&waitIndex=${since}`, '', (body) => {
        const value = numberOf(body);
        // The writes of a key are numbered, so a gap shows.
        if (value !== last + 1) wrong++;
        last = value;
        heard++;
        latencies.add((performance.now() - sentMs[i][value]) * 1000);
        wait(indexOf(body) + 1);
      });
    sentMs.push([]);
    wait(1);
    return line;
  });
  await sleep(3000);
  const writers = Array.from({ length: writersCount }, () => new Line(port));
  const free = [...writers];
  const due = [];
  let written = 0;
  let next = 0;
  const write = () => {
    while (due.length > 0 && free.length > 0) {
      const writer = free.pop();
      const key = due.shift();
      const value = sentMs[key].push(performance.now()) - 1;
      writer.ask('PUT', `/v2/keys/polled/${key}`, `value=${value}`, () => {
        written++;
        free.push(writer);
        write();
      });
    }
  };
  const [beganMs, cpu] = [performance.now(), cpuSeconds(String(pid))];
  while (next < rate * seconds) {
    for (const until = ((performance.now() - beganMs) / 1000) * rate; next < until; next++) due.push(next % polls);
    write();
    await sleep(stepMs);
  }
  const tookMs = performance.now() - beganMs;
  for (const deadline = performance.now() + patienceMs; heard < next && performance.now() < deadline;)
    await sleep(stepMs);
  const micros = ((cpuSeconds(String(pid)) - cpu) * 1e6) / next;
  const mib = residentMiB(String(pid));
  for (const line of [...waiters, ...writers]) line.close();
  return { written, heard, wrong, perSecond: written / (tookMs / 1000), latencies, micros, mib };
}

console.log(`${polls} clients wait, ${rate} writes a second:`);
for (const kind of ['etcd-3.4', 'quorate']) {
  const member = await startMember(processScope, { program: kind, flags: ['--enable-v2'] });
  const { written, heard, wrong, perSecond, latencies, micros, mib } = await measure(member);
  await member.stop();
  const ms = (part) => (latencies.atMicros(part) / 1000).toFixed(1);
  console.log(
    `${kind.padEnd(8)} ${perSecond.toFixed(0)} writes/s, ${heard} of ${written} heard, ${wrong} out of order; ` +
      `after ${ms(0.5)} ms (p99 ${ms(0.99)}); server ${micros.toFixed(0)} us a write, ${mib.toFixed(0)} MiB`,
  );
}
