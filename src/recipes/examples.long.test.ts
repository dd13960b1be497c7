// Proves: each example in docs/how-to/recipes.md compiles, runs, and prints what its comments say.
import { testExamples } from '../host/fixtures/examples.js';

testExamples('recipes.md');
