// Compiled with all strict checks, also of the declarations of `quorate-client`.
import { type Change, connect, type Etcd, type Pair } from 'quorate-client';
import { barrier } from 'quorate-client/recipes';

export async function greet(etcd: Etcd): Promise<string | undefined> {
  await etcd.put('greeting', 'hello');
  const pair: Pair<Uint8Array> | undefined = await etcd.get('greeting');
  const users = etcd.collection<{ name: string }>('users/');
  // @ts-expect-error A user has a name, not a number.
  await users.put('ada', 7);
  for await (const change of etcd.watch({ prefix: 'users/' })) return describe(change);
  return pair?.text();
}

const describe = ({ key }: Change<Uint8Array>): string => key;

export const gate = barrier(connect('http://127.0.0.1:2379'), 'a');
