// Random lives of a set of stores, in which each tenant must show what its twin shows. See `twin.ts`.
import { it } from 'vitest';

import { seedCount } from '../../../../support/random/random-seed.js';
import { checkLives } from '../lives.js';
import { codeChanges } from './programs.js';
import { drawSetLife } from './set-life.js';
import { runSetLife } from './set-run.js';

const { MEMOIR_PROGRAM } = process.env;

/** Each kind of change of the definitions takes effect in `releases.test.ts`, whose lives have the same changes. */
const REQUIRED = [
  ...Object.keys(codeChanges),
  'go back',
  'go forward',
  'add a tenant between releases',
  'add a tenant after going back',
  'sleep through a release',
  'write',
  'write in an older release',
  'deliver an event',
  'deliver an event of an older release',
  'save a snapshot',
  'run an upgrade',
  'run the upgrades of several releases',
  'an upgrade is gone',
  'a tenant is refused',
  'a bad release is refused',
  'spare what a newer release drops',
  'stop before a newer upgrade',
  'read with the running release',
  'read with an older release',
  'read with some tables',
  'run a script',
  'run a script with some tables',
];

it.skipIf(MEMOIR_PROGRAM !== undefined)('a tenant that misses releases ends up as one that has seen each', () =>
  checkLives({ draw: drawSetLife, run: runSetLife, count: seedCount({ usual: 8, few: 2 }), required: REQUIRED }),
);
