// Proves: each example in docs/services.md compiles, runs, and prints what its comments say.
import { testExamples } from '../../host/tested-examples.js';

testExamples('services.md');
