/** Parses the flags of the load generator. They are those of `tests/go/load`. */
const defaults = {
  endpoint: '127.0.0.1:2379',
  work: 'put',
  clients: 100,
  connections: 10,
  seconds: 5,
  warmup: 1,
  total: 0,
  pace: 0,
  keys: 100_000,
  'value-bytes': 256,
  'range-keys': 1000,
  pid: '',
  token: '',
  password: '',
};

/** Throws an error for the user if a word is not a valid flag. */
export function readFlags(words) {
  const flags = { ...defaults };
  for (const word of words) {
    const [, name = '', value = ''] = /^--([a-z-]+)=(.+)$/.exec(word) ?? [];
    const fallback = flags[name];
    if (fallback === undefined) throw new Error(`not a flag: ${word}; known: --${Object.keys(defaults).join(', --')}`);
    flags[name] = typeof fallback === 'number' ? numberOf(word, value) : value;
  }
  return flags;
}

function numberOf(word, value) {
  const number = Number(value);
  if (Number.isFinite(number) && number >= 0) return number;
  throw new Error(`not a number: ${word}`);
}
