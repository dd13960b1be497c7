/**
 * Users of the v2 API of a simulated cluster: some write, some read, and some wait for changes. A user talks to any
 * member, and fails over when that member's process exits.
 *
 *     an acknowledged write   is the event that the log has at its index, and no other write has that index
 *     a rejected write         could not be done in the state of the index that the error names
 *     a listing               is the full state of its index; with `quorum=true`, no older one than was known before
 *     a user who waits        gets all events in their order, whichever members it calls
 *     a node with a TTL       ends by a leader's clock, and not before its time
 */
import { text, utf8 } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import { ask } from '../../http/fixtures/value-exchange.js';
import type { HttpResponse } from '../../http/message.js';
import { assert, assertEq } from '../checkers/checker.js';
import { type SimHost, startedWallMs } from '../machine/host.js';
import type { SimCluster } from '../runs/cluster.js';
import { stateText, type V2Model } from './model.js';
import { applyWrite, type ModelWrite } from './model-nodes.js';
import { errorOf, eventOf, listingText } from './responses.js';

export const usesV2 = (seed: number): boolean => seed % 5 === 3;

const files = ['/a', '/b', '/d/a', '/d/b', '/d/e/a'];
const directories = ['/d', '/d/e', '/q'];
const listing = 'recursive=true&sorted=true';
const retryPauseMs = 10;
const waitersCount = 3;
/** How many events a member keeps in its watch history. */
const historyEvents = 1000;
/** The v2 error code for a request that may or may not have been applied. */
const unknownOutcomeCode = 300;
/** Stands in for an incomplete response, such as a long listing that a snapshot interrupted. */
const truncatedResponse: HttpResponse = {
  status: 500,
  headers: {},
  body: `{"errorCode":${unknownOutcomeCode},"index":0}`,
};

interface Waiter {
  /** After a response without an event, the user does not retry before this time. */
  retryAtMs: number;
  /** The index of the next event that it has not received. */
  since: number;
  host: SimHost | undefined;
}

type ResponseCheck = (response: HttpResponse) => void;

export class V2Users {
  readonly #cluster: SimCluster;
  readonly #random: Random;
  readonly #everyMs: number;
  readonly #waiters: readonly Waiter[];
  readonly #inFlight = new Map<SimHost, number>();
  /** Unchecked responses. Each is checked once the checker has seen the turn that produced it. */
  #responses: { readonly host: SimHost; readonly verify: () => void }[] = [];
  readonly #acknowledged = new Set<number>();
  #lastValue = 0;
  #clocksAreAccurate = true;
  events = 0;

  constructor(cluster: SimCluster, seed: number) {
    this.#cluster = cluster;
    // Use a separate generator, so that these users do not change the run's other random choices.
    this.#random = new Random(seed + 0x20000);
    this.#everyMs = this.#random.pick([30, 100, 400]);
    this.#waiters = Array.from({ length: waitersCount }, () => ({
      since: this.#model.index + 1,
      host: undefined,
      retryAtMs: 0,
    }));
    this.#scheduleNext();
  }

  get #model(): V2Model {
    return this.#cluster.checker.model.v2;
  }

  /** Whether all requests have a response, and all waiters have received all events. */
  get isIdle(): boolean {
    return this.#inFlight.size === 0 && this.#waiters.every(({ since }) => this.#model.next(since) === undefined);
  }

  /** Checks the responses of a process after its turn. */
  poll(host: SimHost): void {
    // Wait for the apply to finish: an entry that expires many nodes notifies watchers before it is fully applied.
    if (host.assembled.member.isApplying) return;
    const received = this.#responses.filter((each) => each.host === host);
    this.#responses = this.#responses.filter((each) => each.host !== host);
    for (const { verify } of received) verify();
    this.#checkClock();
    this.#sendWatches();
  }

  /** Drops the requests to a process that has exited. Its users fail over to another member. */
  leave(host: SimHost): void {
    this.#inFlight.delete(host);
    this.#responses = this.#responses.filter((each) => each.host !== host);
    for (const waiter of this.#waiters) if (waiter.host === host) waiter.host = undefined;
  }

  /** Checks that the member lists the state that it has applied. Nodes may expire while `until` lets time pass. */
  async inspect(host: SimHost, until: (isDone: () => boolean, what: string) => Promise<void>): Promise<void> {
    let isChecked = false;
    const applied = this.#model.indexAfter(host.assembled.member.applied);
    this.#request(host, 'GET', '/', listing, (response) => {
      isChecked = true;
      assertEq('status of a v2 listing at rest', String(response.status), '200');
      this.#checkListing(response, applied);
    });
    await until(() => isChecked, 'a listing of the v2 store');
  }

  /** Advances the wall clocks past every TTL, and waits until all nodes with a TTL have expired. */
  async expireAll(until: (isDone: () => boolean, what: string) => Promise<void>): Promise<void> {
    const { machines, nowMs } = this.#cluster;
    const latestMs = Math.max(...[...this.#model.nodes.values()].map(({ expiresMs }) => expiresMs));
    const offsetMs = Math.max(0, latestMs + 1000 - startedWallMs - nowMs);
    for (const { world } of machines) world.wallOffsetMs = Math.max(world.wallOffsetMs, offsetMs);
    const hasExpired = () => [...this.#model.nodes.values()].every(({ expiresMs }) => expiresMs === 0);
    await until(hasExpired, 'the end of all nodes of the v2 store that have a TTL');
  }

  #scheduleNext(): void {
    this.#cluster.schedule.after(this.#random.below(2 * this.#everyMs), () => {
      if (this.#cluster.healing) return;
      const { serving } = this.#cluster;
      if (serving.length > 0) this.#step(this.#random.pick(serving));
      this.#scheduleNext();
    });
  }

  #step(host: SimHost): void {
    const random = this.#random;
    const file = random.pick(files);
    const directory = random.pick(directories);
    const ttl = random.oneIn(2) ? `&ttl=${random.below(6)}` : '';
    const value = String(++this.#lastValue);
    const put = `value=${value}${ttl}`;
    const prevValue = this.#model.nodes.get(file)?.value || '0';
    switch (random.below(14)) {
      case 0:
        return this.#write(host, 'POST', '/q', put, { operation: 'createInOrder', value });
      case 1:
        return this.#write(host, 'PUT', file, `${put}&prevExist=false`, { operation: 'create', value });
      case 2:
        return this.#write(host, 'PUT', file, `${put}&prevExist=true`, { operation: 'update', value });
      case 3:
        return this.#write(host, 'PUT', file, `${put}&prevValue=${prevValue}`, { operation: 'swap', value, prevValue });
      case 4:
        return this.#write(host, 'PUT', file, 'refresh=true&ttl=5', { operation: 'set', isRefresh: true });
      case 5:
        return this.#write(host, 'PUT', directory, `dir=true${ttl}`, { operation: 'set', isDirectory: true });
      case 6:
        return this.#write(host, 'PUT', directory, `dir=true&prevExist=true${ttl}`, { operation: 'update' });
      case 7:
        return this.#write(host, 'DELETE', file, '', { operation: 'delete' });
      case 8:
        return this.#write(host, 'DELETE', file, `prevValue=${prevValue}`, { operation: 'deleteIf', prevValue });
      case 9:
        return this.#write(host, 'DELETE', directory, 'dir=true', { operation: 'delete', isDirectory: true });
      case 10:
        return this.#write(host, 'DELETE', directory, 'recursive=true', { operation: 'delete', recursive: true });
      case 11:
        return this.#read(host);
      default:
        return this.#write(host, 'PUT', file, put, { operation: 'set', value });
    }
  }

  #write(host: SimHost, method: string, path: string, query: string, fields: Partial<ModelWrite>): void {
    const after = this.#model.index;
    const write = { ...defaultWrite, path, ...fields };
    this.#request(host, method, path, query, (response) => {
      if (response.status >= 300) return this.#checkRejection(response, write, after);
      const { index, text: actual } = eventOf(bodyText(response));
      assert(index > after, () => `a v2 write got index ${index}, and ${after} was there before it was made`);
      assert(!this.#acknowledged.has(index), () => `two v2 writes got index ${index}`);
      this.#acknowledged.add(index);
      assertEq(`v2 event ${index}`, actual, this.#model.event(index)?.text ?? 'nothing');
    });
  }

  #checkRejection(response: HttpResponse, write: ModelWrite, after: number): void {
    const { code, index } = errorOf(bodyText(response));
    if (code === unknownOutcomeCode) return;
    assert(index >= after, () => `a v2 write was refused at index ${index}, and ${after} was there before it was made`);
    const outcome = applyWrite(this.#model.at(index), index + 1, write, 0);
    const expected = typeof outcome === 'number' ? String(outcome) : outcome.event.text;
    assertEq(`${write.operation} ${write.path} at v2 index ${index}`, String(code), expected);
  }

  #read(host: SimHost): void {
    const isQuorum = this.#random.oneIn(2);
    const after = isQuorum ? this.#model.index : 0;
    this.#request(host, 'GET', '/', `${listing}${isQuorum ? '&quorum=true' : ''}`, (response) =>
      this.#checkListing(response, after),
    );
  }

  #checkListing(response: HttpResponse, after: number): void {
    if (response.status >= 300)
      return assertEq('error of a v2 listing', String(errorOf(bodyText(response)).code), '300');
    const index = indexOf(response);
    assert(index >= after, () => `a v2 listing is from index ${index}, and ${after} was known before`);
    assert(index <= this.#model.index, () => `v2 index ${index} is not there yet`);
    assertEq(`v2 state ${index}`, listingText(bodyText(response)), stateText(this.#model.at(index)));
  }

  /** Sends a watch request for every waiter that has none open. */
  #sendWatches(): void {
    for (const waiter of this.#waiters) {
      // Read `serving` each time, because the previous request may have hit corruption and stopped its member.
      const { serving, nowMs } = this.#cluster;
      if (waiter.host !== undefined || nowMs < waiter.retryAtMs || serving.length === 0) continue;
      const host = this.#random.pick(serving);
      waiter.host = host;
      const query = `wait=true&recursive=true&waitIndex=${waiter.since}`;
      this.#send(host, 'GET', '/', query, (response) => this.#checkEvent(waiter, response));
    }
  }

  #checkEvent(waiter: Waiter, response: HttpResponse): void {
    const body = bodyText(response);
    const { since } = waiter;
    waiter.host = undefined;
    // A member may reject the request at once. Without a pause, the retries would recurse for ever.
    if (response.status >= 300 || body === '') waiter.retryAtMs = this.#cluster.nowMs + retryPauseMs;
    if (response.status >= 300) {
      const { code, index } = errorOf(body);
      if (code === unknownOutcomeCode) return;
      assert(index - since >= historyEvents, () => `a v2 member at ${index} has forgotten ${since}: ${body}`);
      waiter.since = index + 1;
    } else if (body !== '') {
      // An empty response means that a snapshot has replaced the state, or that the member stops.
      const { index, text: actual } = eventOf(body);
      assertEq(`index of the first v2 event since ${since}`, String(index), String(this.#model.next(since)));
      assertEq(`v2 event ${index} as somebody waited for it`, actual, this.#model.event(index)?.text ?? 'nothing');
      waiter.since = index + 1;
      this.events++;
    }
  }

  /** Sends a request that must get a response soon. */
  #request(host: SimHost, method: string, path: string, query: string, verify: ResponseCheck): void {
    this.#inFlight.set(host, (this.#inFlight.get(host) ?? 0) + 1);
    this.#send(host, method, path, query, (response) => {
      const left = (this.#inFlight.get(host) ?? 0) - 1;
      if (left > 0) this.#inFlight.set(host, left);
      else this.#inFlight.delete(host);
      verify(response);
    });
  }

  #send(host: SimHost, method: string, path: string, query: string, verify: ResponseCheck): void {
    const head = { method, path: `/v2/keys${path}`, query, host: '', headers: {}, secure: false };
    const received = (response: HttpResponse) => this.#responses.push({ host, verify: () => verify(response) });
    const request = { ...head, body: utf8('') };
    this.#cluster.enter(host, () => ask(host.server.http.client, request, received, () => received(truncatedResponse)));
  }

  /** Checks that no node expired early. Skipped once any wall clock has jumped. */
  #checkClock(): void {
    const { machines, nowMs } = this.#cluster;
    this.#clocksAreAccurate &&= machines.every(({ world }) => world.wallOffsetMs === 0);
    if (!this.#clocksAreAccurate) return;
    const { expiredToMs } = this.#model;
    assert(expiredToMs <= startedWallMs + nowMs, () => `v2 nodes ended up to ${expiredToMs}, which is in the future`);
  }
}

const defaultWrite: ModelWrite = {
  operation: 'set',
  path: '',
  value: '',
  isDirectory: false,
  recursive: false,
  prevValue: '',
  isRefresh: false,
};

const bodyText = ({ body }: HttpResponse): string => (typeof body === 'string' ? body : text(body));
const indexOf = ({ headers }: HttpResponse): number => Number(headers?.['X-Etcd-Index']);
