// The same as client.mjs, with the client that is a part of `quorate`.
import { equal } from 'node:assert/strict';
import * as client from 'quorate/client';
import * as recipes from 'quorate/recipes';
import use from './use.cjs';

void use.useClient(client, recipes, process.argv[2]).then((seen) => {
  equal(seen, use.expected.client);
  console.log('ok');
});
