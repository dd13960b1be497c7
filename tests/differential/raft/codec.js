/**
 * `node tests/differential/raft/codec.js [SEED] [COUNT]`: decodes arbitrary bytes as raft messages. Our codec must accept and
 * reject the same input as Go's raftpb, and decode the same values. Whether an accepted message is allowed is checked
 * later and elsewhere.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { decodeMessage } from '../../../dist/wire/raftpb/codec.js';
import { goProgram } from '../../harness/programs.js';

const binary = goProgram('raft/codec');

const seed = process.argv[2] ?? '1';
const child = spawn(binary, [seed, process.argv[3] ?? '300000'], { stdio: ['ignore', 'pipe', 'inherit'] });
let same = 0;
let taken = 0;
const different = [];
for await (const line of createInterface({ input: child.stdout })) {
  const [hex, theirs] = line.split('\t');
  const read = decodeMessage(Buffer.from(hex, 'hex'), 0, hex.length / 2);
  const ours = typeof read === 'number' ? 'refused' : show(read);
  if (ours === theirs) same++;
  else different.push(`WRONG: ${hex}\n  Go:   ${theirs}\n  ours: ${ours}`);
  if (theirs !== 'refused') taken++;
}
for (const one of different.sort((a, b) => a.length - b.length).slice(0, 10)) console.log(one);
console.log(`codec: seed ${seed}, ${same} decoded alike, ${taken} of them valid messages; ${different.length} differ`);
process.exit(different.length === 0 && taken > 0 ? 0 : 1);

/** The same format as `show` in codec/main.go. */
function show(message) {
  const { type, to, from, vote, term, logTerm, index, commit, rejectHint, reject, context, snapshot } = message;
  let text = `(${[type, to, from, vote, term, logTerm, index, commit, rejectHint, reject].join(' ')}`;
  if (context !== undefined) text += ` context ${hexOf(context)}`;
  for (const entry of message.entries) text += ` entry ${entry.type} ${entry.term} ${entry.index} ${hexOf(entry.data)}`;
  if (snapshot !== undefined) {
    const { confState, index: at, term: of } = snapshot.metadata;
    const { voters, learners, votersOutgoing, learnersNext, autoLeave } = confState;
    const lists = [voters, learners, votersOutgoing, learnersNext].map((ids) => `[${ids.join(' ')}]`);
    text += ` snapshot ${hexOf(snapshot.data)} ${at} ${of}${lists.join(' ')} ${autoLeave}`;
  }
  return `${text}${message.responses.map(show).join('')})`;
}

function hexOf(bytes) {
  return Buffer.from(bytes).toString('hex');
}
