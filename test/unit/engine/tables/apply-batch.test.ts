import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { tableDefinitions } from '../../../../src/core/store-settings.js';
import { table } from '../../../../src/core/table.js';
import { applyBatch, revertBatch } from '../../../../src/engine/tables/apply-batch.js';
import { Engine } from '../../../../src/engine/tables/engine.js';
import { checkEngine } from '../../../../src/engine/consistency/check-engine.js';

it('ignores the deletion of a row that is missing, or deleted already', () => {
  const engine = new Engine(tableDefinitions({ notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) }));
  const insertion = { offset: 1, changes: [{ table: 'notes', key: 'a', kind: 'insert', after: { id: 'a' } }] } as never;
  for (const step of [revertBatch, applyBatch, revertBatch, revertBatch]) {
    step(engine, insertion);
    checkEngine(engine);
  }
  engine.trim(engine.version, Infinity);
  expect(engine.tables.get('notes')!.slots).toEqual({ free: [0], deleted: 0, hashed: 0 });
});
