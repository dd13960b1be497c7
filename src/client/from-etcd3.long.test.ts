// Proves: each example of our client in docs/how-to/from-etcd3.md compiles, runs, and prints what its comments say.
import { testExamples } from '../host/fixtures/examples.js';

testExamples('from-etcd3.md');
