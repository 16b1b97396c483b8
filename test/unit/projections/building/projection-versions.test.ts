import { expect, it } from 'vitest';

import { VERSION_PREFIX } from '../../../../src/log/system-catalog/projection-versions.js';
import { refuseOutdated } from '../../../../src/projections/building/projection-versions.js';
import type { ProjectionDefinition } from '../../../../src/projections/definition/projection.js';

it.each([
  [1, 'contains version 1 of the projection paid, and version 2 is needed'],
  [-2, 'contains version 2 of the projection paid, whose tables have missed batches, and version 2 is needed'],
])('says why a projection that is stored as %i is outdated', (stored, message) => {
  const paid = { name: 'paid', version: 2 } as ProjectionDefinition;
  expect(() => refuseOutdated([paid], new Map([[`${VERSION_PREFIX}paid`, stored]]))).toThrow(message);
});
