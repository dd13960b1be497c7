// Proves: each example in docs/client.md compiles, runs, and prints what its comments say.
import { testExamples } from '../host/tested-examples.js';

// Nobody answers at the addresses of this one.
testExamples('client.md', ['Secure clusters']);
