import { afterEach, beforeEach } from 'vitest';

import { checkEngine } from '../../../src/engine/consistency/check-engine.js';
import { abandoned, used } from './used-engines.js';

/** Engines checked after a property test, which creates some in each run. */
const CHECKED_PER_PROPERTY = 10;

// The stores of a failed test may be damaged, and may still be written. They must not make later tests fail.
beforeEach(({ onTestFailed }) => {
  onTestFailed(() => {
    for (const engine of used) abandoned.add(engine);
    used.clear();
  });
});

// Checks the consistency of the tables, indexes and history of each store that the test has written.
afterEach(({ task }) => {
  // An engine whose load has failed is incomplete, and has been discarded.
  const engines = [...used].filter(({ isIntact }) => isIntact);
  for (const engine of engines.slice(task.file.name.includes('.property.') ? -CHECKED_PER_PROPERTY : 0))
    checkEngine(engine);
  if (task.result?.state !== 'fail') used.clear();
});
