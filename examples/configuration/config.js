/**
 * Changes the settings of the service.
 *
 *     node config.js                                   shows them
 *     node config.js greeting='Good morning' maintenance=false   changes some, all at once or not at all
 *     node config.js undo greeting                     goes back to the value before
 */
import { connect } from 'quorate/client';
import { schema } from './schema.js';

const words = process.argv.slice(2);
const etcd = connect(process.env.ETCD ?? 'http://127.0.0.1:2379');
const stored = etcd.collection('configuration/service/');

try {
  if (words[0] === 'undo') await undo(words[1]);
  else await change(words.map(settingIn));
  const { pairs } = await stored.getMany(Object.keys(schema));
  for (const [at, [name, { fallback }]] of Object.entries(schema).entries())
    console.log(`${name} = ${JSON.stringify(pairs[at]?.value ?? fallback)}${pairs[at] ? '' : ' (default)'}`);
} catch (cause) {
  console.log(cause.message);
  process.exitCode = 1;
} finally {
  await etcd.close();
}

/** `maintenance=true` -> `['maintenance', true]` */
function settingIn(word) {
  const [name, text = ''] = word.split(/=(.*)/s);
  const rule = schema[name];
  if (rule === undefined) throw new Error(`there is no setting ${name}, only ${Object.keys(schema).join(', ')}`);
  const value = [text, asJson(text)].find((each) => rule.accepts(each));
  if (value === undefined) throw new Error(`${name} must be ${rule.what}, not ${JSON.stringify(text)}`);
  return [name, value];
}

function asJson(text) {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

async function change(settings) {
  if (settings.length === 0) return;
  const puts = settings.map(([name, value]) => stored.at(name).put(value));
  await etcd
    .txn()
    .then(...puts)
    .commit();
}

/** etcd remembers old values until its history is compacted. */
async function undo(name) {
  const now = await stored.get(name);
  if (now === undefined) throw new Error(`${name} was never changed`);
  const before = await stored.get(name, { revision: now.modRevision - 1 });
  if (before === undefined) await stored.delete(name);
  else if (!(await stored.replace(now, before.value))) throw new Error(`${name} has just been changed again`);
}
