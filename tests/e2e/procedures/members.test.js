// Proves: the commands of docs/how-to/members.md add, move and remove members as they are printed.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { Member } from '../../harness/member.js';
import { stepsOf } from '../../harness/reader.js';
import { addMember, asRoot, checkRecovered, clusterInUse, idOf } from './steps.js';

test('a member is added, another is moved, and a third is removed', async (t) => {
  const { members, reader } = await clusterInUse(t, { size: 2 });
  const [first, old] = members;
  const added = await Member.create(t, { name: 'd' });
  await addMember(reader, added, first);
  await checkRecovered([first, old, added]);

  const moved = await Member.create(t, { name: old.name, dataDir: old.dataDir });
  const [update] = stepsOf('members.md', "Change a member's address", 1);
  const words = { '7692a7ba434cb643': await idOf(first, old), 'http://10.0.0.5:2380': moved.peerUrl };
  await reader.paste(update, { via: first, words, env: asRoot });
  await old.stop();
  await moved.start().ready();
  await checkRecovered([first, moved, added]);

  const [remove] = stepsOf('members.md', 'Remove a member', 1);
  const id = await idOf(added, first);
  await reader.paste(remove, { via: added, words: { '7692a7ba434cb643': id }, env: asRoot, retries: true });
  equal(await first.process.ended(), 0);
  await checkRecovered([moved, added]);
});
