import { afterEach } from 'vitest';

import { checkEngine } from '../../../src/features/consistency/check-engine.js';
import { used } from './used-engines.js';

/** Engines checked after a property test, which creates some in each run. */
const CHECKED_PER_PROPERTY = 10;

// Checks the consistency of the tables, indexes and history of each store that the test has written.
afterEach(({ task }) => {
  const engines = [...used];
  used.clear();
  for (const engine of engines.slice(task.file.name.includes('.property.') ? -CHECKED_PER_PROPERTY : 0))
    checkEngine(engine);
});
