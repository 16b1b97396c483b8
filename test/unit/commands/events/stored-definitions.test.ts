import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  createStore,
  describeSchema,
  openStore,
  storedDefinitions,
  table,
  type Tables,
} from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

const older = { tasks: table(t.strict({ id: t.string, name: t.string, level: t.string }), { primaryKey: 'id' }) };

describe('storedDefinitions', () => {
  it('joins versions that differ in fields alone, and keeps their types', () => {
    const wider = { tasks: table(t.strict({ id: t.string, done: t.boolean }), { primaryKey: 'id' }) };
    const { tables } = storedDefinitions([describeSchema({ tables: older }), describeSchema({ tables: wider })]);
    const schema = describeSchema({ tables });
    for (const field of ['name', 'level', 'done']) expect(schema).toContain(`"name":"${field}","shape":{"kind":"`);
    expect(schema).not.toContain('plain');
  });

  it('refuses a table whose key has changed, and text that is no schema', () => {
    const other: Tables = { tasks: table(t.strict({ id: t.string, no: t.Int }), { primaryKey: ['id', 'no'] }) };
    const error = errorOf(() =>
      storedDefinitions([describeSchema({ tables: older }), describeSchema({ tables: other })]),
    );
    expect(error.code).toBe('SchemaIncompatible');
    expect(error.reasons).toEqual(['tasks: its primary key changed from (id) to (id, no) as a list']);
    expect(errorOf(() => storedDefinitions('[{}]')).code).toBe('Damaged');
    const forged = describeSchema({ tables: older }).replace('"version":1', '"version":1e9');
    expect(errorOf(() => storedDefinitions(forged)).code).toBe('Damaged');
  });

  it('cannot open a log for writing, because they lack its indexes and projections', async () => {
    const definitions = storedDefinitions(describeSchema({ tables: older }));
    await expect(openStore({ ...definitions, log: new MemoryMedium().plan() })).rejects.toMatchObject({
      code: 'DefinitionInvalid',
      path: 'tables.tasks',
    });
    expect(createStore(definitions).head).toBe(0);
  });
});
