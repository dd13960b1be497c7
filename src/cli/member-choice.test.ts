// Proves: an existing ID wins over a name, and a name must be the name of exactly one member.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { chooseMember } from './member-choice.js';

const members = [
  { id: 'a', name: 'b' },
  { id: 'b', name: 'c' },
  { id: '1', name: 'twin' },
  { id: '2', name: 'twin' },
  { id: '3', name: '' },
];
const choose = (word: string) => chooseMember(members, { word, id: word });

test('an ID wins over a name, and a name over an ID that no member has', () => {
  deepEqual(choose('b'), { by: 'id', member: members[1] });
  deepEqual(choose('c'), { by: 'name', member: members[1] });
  deepEqual(choose('d'), { by: 'nothing' });
});

test('an empty or shared name chooses nobody', () => {
  deepEqual(choose(''), { by: 'nothing' });
  deepEqual(choose('twin'), { by: 'severalNames', error: '2 members are named "twin"; give one of their IDs: 1, 2' });
});
