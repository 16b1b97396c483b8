// Random lives of releases, against a model that knows each value by its identity. ../README.md has an outline.
import { beforeEach, it } from 'vitest';

import { useSmallRuns } from '../../../support/logs/small-runs.js';
import { useSmallThresholds } from '../../../support/logs/small-thresholds.js';
import { seedCount } from '../../../support/random/random-seed.js';
import { changes } from './changes.js';
import { drawLife } from './life.js';
import { checkLives } from './lives.js';
import { runLife } from './run.js';

const { MEMOIR_PROGRAM } = process.env;

const REQUIRED = [
  ...Object.keys(changes),
  'write a row',
  'write a row in an older release',
  'emit an event',
  'expect a stale position',
  'decide',
  'refuse an omitted name',
  'save a snapshot',
  'reload the log',
  'go back',
  'go forward',
  'redefine an empty table',
  'patch after a rollback',
  'run two releases',
  'stop one of two',
  'erase a row',
  'erase a field',
  'erase from events',
  'serve a client of another release',
  'tell a client to reload',
  'a copy is loaded again',
  'a copy continues in another process',
  'a subscriber waits for a release',
  'a release is refused',
  'a decision is refused',
  'a process stops',
  'a timeline goes on live',
  'an erasure ends a timeline',
];

beforeEach(useSmallRuns);
beforeEach(useSmallThresholds);

it.skipIf(MEMOIR_PROGRAM !== undefined)('a store keeps every value through a life of releases', () =>
  checkLives({ draw: drawLife, run: runLife, count: seedCount({ usual: 24, few: 6 }), required: REQUIRED }),
);
