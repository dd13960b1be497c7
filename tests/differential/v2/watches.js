/**
 * Clients that wait for events on both servers, while the same requests change the stores.
 *
 * Nothing says when the last event has arrived. So the responses may take some time to become equal, and must be equal
 * again after one more change that all of them could see.
 */
import { Random } from '../../../dist/base/random.js';
import { waitFor } from '../../harness/wait.js';
import { watch } from './client.js';
import { difference } from './compare.js';
import { drawRequest } from './requests.js';

const keys = '/v2/keys';
const put = (path, form = 'value=1') => ({ method: 'PUT', path: keys + path, form });
const remove = (path) => ({ method: 'DELETE', path: keys + path });

/**
 * Paths to watch, and the requests that follow. `since` is added to the index at the beginning. With `expires`, all
 * watchers get an event some time later.
 */
const scenes = [
  {
    watch: ['/w/a?wait=true', '/w?wait=true', '/w?wait=true&recursive=true', '/?wait=true&recursive=true'],
    requests: [put('/w/a')],
  },
  {
    watch: ['/w/a?wait=true&stream=true', '/w?wait=true&stream=true&recursive=true'],
    requests: [put('/w/a'), put('/w/b'), remove('/w/a')],
  },
  // The end of a directory reaches those who watch it, and what was in it.
  {
    watch: [
      '/w/b?wait=true',
      '/w/none?wait=true',
      '/w?wait=true',
      '/w?wait=true&recursive=true&stream=true',
      '/w/b?wait=true&stream=true',
    ],
    requests: [remove('/w?recursive=true')],
  },
  // Hidden nodes.
  {
    watch: ['/h?wait=true&recursive=true&stream=true', '/h/_x?wait=true', '/h/_x?wait=true&recursive=true'],
    requests: [put('/h/_x'), put('/h/_x/y'), put('/h/_d/y'), put('/h/z'), remove('/h/_d?recursive=true')],
  },
  // Renewed TTLs are not told.
  {
    watch: ['/r?wait=true', '/r?wait=true&stream=true'],
    requests: [put('/r', 'value=1&ttl=100000'), put('/r', 'refresh=true&ttl=200000'), put('/r', 'value=2')],
  },
  // Later and earlier indexes.
  { watch: ['/l?wait=true'], since: 3, requests: [put('/l'), put('/l', 'value=2'), put('/l', 'value=3')] },
  {
    watch: ['/l?wait=true', '/l?wait=true&stream=true', '/?wait=true&recursive=true'],
    since: -1,
    requests: [put('/l', 'value=4')],
  },
  { watch: ['/l?wait=true', '/?wait=true&recursive=true'], since: -20, requests: [] },
  // Nodes that expire. Both servers do that some time later.
  {
    watch: ['/e?wait=true', '/e?wait=true&recursive=true&stream=true'],
    since: 2,
    requests: [put('/e', 'value=1&ttl=1')],
    expires: true,
  },
  {
    watch: ['/e/f?wait=true', '/e?wait=true'],
    since: 3,
    requests: [put('/e/f'), put('/e?prevExist=true', 'dir=true&ttl=1')],
    expires: true,
  },
  { watch: ['/e?wait=true'], since: 2, requests: [put('/e', 'value=1&ttl=0')], expires: true },
];

export async function watches({ ports, compare, judge, index }) {
  const play = async (paths, requests, { since, expires = false } = {}) => {
    const begin = index();
    const path = (watched) =>
      `${keys}${watched}${since === undefined ? '' : `&waitIndex=${Math.max(1, begin + since)}`}`;
    const watchers = [];
    // One after the other, because the order decides who is told first.
    for (const watched of paths) watchers.push(await Promise.all(ports.map((port) => watch(port, path(watched)))));
    for (const request of requests()) await compare(request);
    if (expires) await until(() => watchers.flat().every(({ body }) => body !== ''));
    await settled(watchers);
    await compare(put('/last'));
    await settled(watchers);
    for (const [place, [one, other]] of watchers.entries()) {
      judge(`watch from ${begin} ${path(paths[place])}`, one, other);
      one.leave();
      other.leave();
    }
  };
  for (const scene of scenes) await play(scene.watch, () => scene.requests, scene);
  for (let seed = 1; seed <= 10; seed++) {
    const random = new Random(seed);
    const paths = Array.from({ length: 12 }, () => drawWatch(random));
    await play(paths, () => drawn(random, 20, index), { since: seed % 3 === 0 ? -random.below(30) : undefined });
  }
}

function drawWatch(random) {
  const path = ['', '/app', '/app/config', '/app/config/a', '/queue', '/a', '/services', '/_hidden', '/app/_locks'];
  const flags = ['', '&recursive=true', '&recursive=true&stream=true', '&stream=true'];
  return `${path[random.below(path.length)]}?wait=true${flags[random.below(flags.length)]}`;
}

function* drawn(random, count, index) {
  for (let i = 0; i < count; i++) yield drawRequest(random, index());
}

/** Waits until all responses are equal. If some never are, the comparison tells. */
const settled = (watchers) => until(() => watchers.every(([one, other]) => difference(one, other) === undefined));

const until = (holds) => waitFor('watchers', holds).catch(({ message }) => console.log(message));
