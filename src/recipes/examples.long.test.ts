// Proves: each example in docs/recipes.md compiles, runs, and prints what its comments say.
import { testExamples } from '../host/tested-examples.js';

testExamples('recipes.md');
