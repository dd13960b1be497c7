/** Draws requests like those of clients of the v2 API: mostly sensible ones on a few paths, and some that are refused. */

const directories = ['', '/app', '/app/config', '/queue', '/services/web', '/_hidden', '/app/_locks'];
const names = ['a', 'b', 'leader', 'config', '_secret', 'x-1', 'caf%C3%A9', 'a%20b', '0001'];
const values = [
  '',
  '1',
  'on',
  'hello world',
  '{"port":8080}',
  '<a&b>',
  'caf\u00e9 \u{1f600}',
  'line\nline\t"quoted" \\',
  '\u2028',
];
const pick = (random, list) => list[random.below(list.length)];
const chance = (random, percent) => random.below(100) < percent;

function pathOf(random) {
  const directory = pick(random, directories);
  if (chance(random, 12)) return directory === '' ? '/' : directory;
  return `${directory}/${pick(random, names)}${chance(random, 4) ? '/below' : ''}${chance(random, 4) ? '/' : ''}`;
}

const encoded = (parameters) => new URLSearchParams(parameters).toString();

/** `index` is the last one that the store reached. */
export function drawRequest(random, index) {
  const path = `/v2/keys${pathOf(random)}`;
  const drawn = random.below(100);
  if (drawn < 30) return read(random, path);
  if (drawn < 72) return put(random, path, index);
  if (drawn < 82)
    return { method: 'POST', path, form: encoded({ value: pick(random, values), ...timeToLive(random) }) };
  return remove(random, path, index);
}

function read(random, path) {
  const query = {
    ...(chance(random, 40) && { recursive: pick(random, ['true', 'false', '1']) }),
    ...(chance(random, 50) && { sorted: 'true' }),
    ...(chance(random, 20) && { quorum: 'true' }),
  };
  return {
    method: chance(random, 10) ? 'HEAD' : 'GET',
    path: `${path}?${encoded(query)}`,
    isSorted: query.sorted === 'true',
  };
}

const timeToLive = (random) => chance(random, 20) && { ttl: pick(random, ['100000', '5000000', '', '100000']) };

function condition(random, index) {
  const drawn = random.below(100);
  if (drawn < 45) return {};
  if (drawn < 65) return { prevExist: pick(random, ['true', 'false']) };
  if (drawn < 80) return { prevValue: pick(random, values) };
  // Most of the last changes were made to other keys, but some of them fit.
  if (drawn < 95) return { prevIndex: String(Math.max(0, index - random.below(4))) };
  return { prevExist: 'true', prevValue: pick(random, values), prevIndex: String(index) };
}

function put(random, path, index) {
  const isDirectory = chance(random, 8);
  const isRefresh = chance(random, 6);
  const parameters = {
    ...(!isDirectory && !isRefresh && chance(random, 95) && { value: pick(random, values) }),
    ...(isDirectory && { dir: 'true' }),
    ...timeToLive(random),
    ...(isRefresh && { refresh: 'true', ttl: '100000' }),
    ...condition(random, index),
    ...(chance(random, 5) && { noValueOnSuccess: 'true' }),
  };
  if (chance(random, 20)) return { method: 'PUT', path: `${path}?${encoded(parameters)}` };
  return { method: 'PUT', path, form: encoded(parameters) };
}

function remove(random, path, index) {
  const { prevExist, ...conditions } = chance(random, 30) ? condition(random, index) : {};
  const query = {
    ...(chance(random, 25) && { recursive: 'true' }),
    ...(chance(random, 20) && { dir: 'true' }),
    ...conditions,
  };
  return { method: 'DELETE', path: `${path}?${encoded(query)}` };
}
