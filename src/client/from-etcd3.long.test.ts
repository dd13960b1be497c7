// Proves: each example of our client in docs/from-etcd3.md compiles, runs, and prints what its comments say.
import { testExamples } from '../host/tested-examples.js';

testExamples('from-etcd3.md');
