// For Vitest with --globals, and for Jest with --experimental-vm-modules.
import * as quorate from 'quorate';
import * as client from 'quorate/client';
import * as recipes from 'quorate/recipes';
import * as testing from 'quorate/testing';
import * as separateClient from 'quorate-client';
import * as separateRecipes from 'quorate-client/recipes';
import cases from './cases.cjs';

cases(
  { test, expect, kit: globalThis.vi ?? import.meta.jest },
  { quorate, client, recipes, testing, separate: { client: separateClient, recipes: separateRecipes } },
);
