/**
 * `attack.js PORT quick|slow NAME`: the attacker's process. Its parent tells it when to `attack` and when to `rest`.
 *
 * In a quick flood, each connection that the server closes is soon replaced by a new one, for as long as the attack
 * lasts. On `report` the process sends how its connections ended, and what the server sent on their streams.
 */
import { setPriority } from 'node:os';
import { AttackConnection } from './attack-connection.js';
import { floods } from './floods.js';

/** The usual number of concurrent connections, and the delay before a closed one is replaced. */
const connectionsUsual = 2;
const againMs = 50;
/**
 * Connections that are still open this long after the attack are closed here and counted as not ended. This is long
 * enough for any busy machine.
 */
const unfinishedMsMax = 600_000;

// A real attacker does not use the server's CPU, so this process only gets CPU time that no other process wants.
setPriority(10);

const [, , port, kind, name] = process.argv;
const flood = floods[kind][name];
const ends = new Map();
const said = new Set();
const connections = new Set();
let attacking = false;
let callsMax = 0;

process.on('message', (word) => {
  if (word === 'attack') {
    attacking = true;
    for (let i = 0; i < (flood.connections ?? connectionsUsual); i++) begin();
  } else if (word === 'rest') {
    attacking = false;
    rest();
  } else {
    process.send({ ends: [...ends], said: [...said], open: connections.size, callsMax });
  }
});
process.on('disconnect', () => process.exit());
process.send('ready');

function rest() {
  if (flood.holds) leave();
  const late = setTimeout(leave, unfinishedMsMax);
  const look = setInterval(() => {
    if (connections.size > 0) return;
    clearTimeout(late);
    clearInterval(look);
    process.send('rested');
  }, 5);
}

function leave() {
  for (const connection of connections) connection.leave();
}

function begin() {
  const connection = new AttackConnection(Number(port), flood, (how) => {
    connections.delete(connection);
    for (const words of connection.said) said.add(words);
    callsMax = Math.max(callsMax, connection.calls);
    if (how !== undefined || !flood.holds) ends.set(how ?? 'nothing', (ends.get(how ?? 'nothing') ?? 0) + 1);
    if (kind === 'quick' && attacking) setTimeout(() => attacking && begin(), againMs);
  });
  connections.add(connection);
}
