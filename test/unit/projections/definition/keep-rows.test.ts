import * as t from 'io-ts';
import { EMPTY } from 'rxjs';
import { describe, expect, it } from 'vitest';

import { count, groupBy, join, pipeline, topN, window } from '../../../../src/entries/folds.js';
import { createStore, projection, table, valueProjection, type Projection } from '../../../../src/entries/index.js';
import { versionEntry } from '../../../../src/log/system-catalog/projection-versions.js';
import { deferBuilds } from '../../../../src/projections/upgrade/deferred-builds.js';
import { DependencyRecord } from '../../../../src/projections/building/dependency-record.js';
import { projectionOf } from '../../../../src/projections/definition/projection.js';

const Id = t.strict({ id: t.string });
const orders = table(t.strict({ id: t.string, user: t.string }), { primaryKey: 'id', indexes: { byUser: ['user'] } });
const users = table(Id, { primaryKey: 'id' });
const events = { Paid: Id };
const name = 'kept';
const tables = { kept: table(Id, { primaryKey: 'id' }) };
const measures = { n: count() };

const KINDS: Readonly<Record<string, (given: object) => Projection>> = {
  projection: (given) =>
    projection({ ...given, name, sources: { orders }, tables, on: { changes: { orders: () => {} } } }),
  valueProjection: (given) =>
    valueProjection({ ...given, name, events, value: t.number, initial: 0, on: { Paid: (n) => n + 1 } }),
  pipeline: (given) => pipeline({ ...given, name, events, tables, pipe: () => EMPTY }),
  groupBy: (given) => groupBy({ ...given, name, of: { orders }, by: 'user', measures }),
  topN: (given) => topN({ ...given, name, of: { orders }, index: 'byUser', n: 1 }),
  window: (given) => window({ ...given, name, of: events, every: 1000, measures }),
  join: (given) =>
    join({
      ...given,
      name,
      left: { orders },
      right: { users },
      on: ['byUser', 'primaryKey'],
      row: Id,
      primaryKey: 'id',
      select: ({ id }) => ({ id }),
    }),
};

const settings = { definitions: new Map(), events: new Map(), migrate: {} };

describe.each(Object.entries(KINDS))('keepRows of %s', (_, define) => {
  it.each([
    [{ keepRows: true }, ['Disabled']],
    [{ keepRows: false }, []],
    [{ keepRows: undefined }, []],
  ])('is read from %j', (given, reasons) => {
    const store = createStore({ tables: { orders, users }, events, projections: [define(given)] });
    store.transact((tx) => tx.orders.insert({ id: 'o1', user: 'ada' }));
    const { skipped = [] } = store.check({ report: true });
    expect(skipped.map(({ reason }) => reason)).toEqual(reasons);
  });

  it.each([
    [{ keepRows: 'yes' }, 'keepRows'],
    [{ keepRows: null }, 'keepRows'],
    [{ keepRow: true }, 'keepRow'],
  ])('is refused as %j', (given, path) => {
    expect(() => define(given)).toThrow(expect.objectContaining({ code: 'DefinitionInvalid', path }));
  });
});

describe('an error names keepRows as the cause', () => {
  const on = { changes: { kept: () => {} } };
  const source = (version: number) => projectionOf('', KINDS['projection']!({ version }));
  const reader = projectionOf(
    '',
    projection({ name: 'reader', keepRows: true, sources: tables, tables: { users }, on }),
  );
  const stored = new Map(
    [source(1), reader].flatMap((one) => [versionEntry(one), ...new DependencyRecord(one, settings).entries]),
  );

  it('if a source would be rebuilt online', () => {
    const projections = [source(2), reader];
    expect(() => deferBuilds({ sequences: stored }, { ...settings, projections }, [])).toThrow(
      /leave it out of `skipBackfill`\. `keepRows: true` keeps rows, too$/,
    );
  });

  it('if the input was migrated', () => {
    const record = new DependencyRecord(reader, { ...settings, migrate: { kept: { 1: () => {} } } });
    expect(() => record.keepOrRefuse('reader', stored, () => {})).toThrow(
      'the projection reader is out of date: its input was migrated, and with `keepRows: true` only a new `version` ' +
        'rebuilds it. Convert one of its tables with a step in `migrate`, which may return each row as it is, or ' +
        'undo the change',
    );
  });
});
