// Proves: each example in docs/how-to/testing.md compiles, runs, and prints what its comments say.
import { testExamples } from '../host/fixtures/examples.js';

// A test within a test would be cancelled.
testExamples('testing.md', ['Test programs that use etcd']);
