// Compiled with all strict checks, also of the declarations of `quorate`.
import { type EmbeddedMember, startMember } from 'quorate';
import { connect } from 'quorate/client';
import { MemoryStorage } from 'quorate/raft';
import { barrier } from 'quorate/recipes';
import { type Fault, testMember } from 'quorate/testing';

export async function main(): Promise<void> {
  const member: EmbeddedMember = await startMember({ dir: 'memory' });
  // @ts-expect-error A key is not a number.
  await connect(member.clientUrl).get(7);
  await member.close();
}

export async function fail(): Promise<void> {
  await using member = await testMember();
  await using _outage: Fault = await member.disconnect();
  await member.client.put('a', 'b');
}

export const gate = barrier(connect('http://127.0.0.1:2379'), 'a');

export const storage = new MemoryStorage();
