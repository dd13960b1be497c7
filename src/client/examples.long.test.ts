// Proves: each example in docs/how-to/client.md compiles, runs, and prints what its comments say.
import { testExamples } from '../host/fixtures/examples.js';

// Nobody answers at the addresses of this one.
testExamples('client.md', ['Secure clusters']);
