// Uses all imports of `quorate`. Prints "ok".
import { equal } from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import * as quorate from 'quorate';
import * as client from 'quorate/client';
import { MemoryStorage } from 'quorate/raft';
import * as recipes from 'quorate/recipes';
import { testMember } from 'quorate/testing';
import use from './use.cjs';

async function main() {
  equal(await use.useMember(quorate, client, mkdtempSync('data-')), use.expected.member);
  const member = await testMember({ secure: true });
  equal(await use.useClient(client, recipes, member.url, member.ca), use.expected.client);
  await member.close();
  equal(new MemoryStorage().lastIndex(), 0);
  console.log('ok');
}

// A bundle in CommonJS cannot await at its top level.
void main();
