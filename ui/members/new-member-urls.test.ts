// Proves: a new member gets a client URL on its own host, and listens where the server allows it.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { clientUrlBeside, listenUrlOf } from './new-member-urls';

test('the client URL is beside the peer URL, with the scheme of the other clients', () => {
  equal(clientUrlBeside('http://10.0.0.2:2380', 'https://10.0.0.1:2379'), 'https://10.0.0.2:2379');
  equal(clientUrlBeside('https://[fd00::2]:2380', 'http://a:2379'), 'http://[fd00::2]:2379');
  equal(clientUrlBeside('http://', 'http://a:2379'), '');
});

test('only a host name is replaced for listening', () => {
  const kept = ['http://10.0.0.2:2380', 'http://[fd00::2]:2380', 'http://localhost:2380'];
  deepEqual(kept.map(listenUrlOf), kept);
  equal(listenUrlOf('https://b.example:2380'), 'https://0.0.0.0:2380');
});
