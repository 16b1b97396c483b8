import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { declaredConstraints, definitionOf } from '../../../src/codecs/definitions/table.js';
import { MemoirError, table } from '../../../src/entries/index.js';
import { MemoryLog } from '../../../src/log/memory/memory-log.js';
import { Engine } from '../../../src/engine/tables/engine.js';
import { memoryPast } from '../../../src/core/past-reads.js';
import { createStoreParts, type StoreParts } from '../../../src/core/store-parts.js';
import { coreSettings, tableDefinitions } from '../../../src/core/store-settings.js';
import { MemoryCommitter } from '../../../src/txn/commit/committer.js';
import { StoreMetadata } from '../../../src/txn/metadata/store-metadata.js';
import { NO_OPTIONS } from '../../../src/txn/transaction-runner.js';
import { PublicTransaction } from '../../../src/txn/transaction.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';

const Item = t.strict({ id: t.string, until: t.number });
const tables = { items: table(Item, { primaryKey: 'id' }) };

/** The parts of a store without features. */
function coreParts() {
  const settings = { ...coreSettings({ tables }), definitions: tableDefinitions(tables) };
  const log = new MemoryLog('test', { head: 0, lastAt: -Infinity });
  const created: StoreParts = createStoreParts(
    {
      settings,
      log,
      engine: new Engine(settings.definitions),
      metadata: new StoreMetadata(10),
      past: memoryPast(() => created),
      logKind: {},
      createCommitter: (feed, retention) => new MemoryCommitter(log, feed, retention),
    },
    (parts) => parts,
  );
  return created;
}

function write(tx: PublicTransaction): void {
  const items = PublicTransaction.openOf(tx).writer('items');
  for (const id of ['a', 'b']) items.insert({ id, until: 1 });
  items.delete('b');
}

/** A runner with all hooks, which record their calls. */
function recording() {
  const { transactions } = coreParts();
  const { hooks } = transactions;
  const calls: string[] = [];
  const record = (name: string) => () => void calls.push(name);
  const passing =
    (name: string): NonNullable<typeof hooks.derive> =>
    (_, changes) => {
      calls.push(name);
      return changes;
    };
  hooks.set('checkState', 'test', record('checkState'));
  hooks.add('stamp', record('stamp 1'));
  hooks.add('stamp', record('stamp 2'));
  hooks.add('storeEvents', passing('storeEvents 1'));
  hooks.add('storeEvents', passing('storeEvents 2'));
  hooks.set('derive', 'test', passing('derive'));
  hooks.set('checkChanges', 'test', record('checkChanges'));
  hooks.set('rows', 'test', { afterWrite: record('afterWrite'), afterDelete: record('afterDelete') });
  hooks.set('beforeBody', 'test', record('beforeBody'));
  hooks.set('checkExpectation', 'test', () => calls.push('checkExpectation') > 0);
  hooks.set('beforeTransaction', 'test', record('beforeTransaction'));
  hooks.set('afterTransaction', 'test', record('afterTransaction'));
  return { transactions, calls };
}

describe('the hooks of transactions', () => {
  const body = ['beforeBody', 'afterWrite', 'afterWrite', 'afterDelete'];
  const completion = ['checkChanges', 'derive', 'storeEvents 1', 'storeEvents 2'];

  it('run in a fixed order, and hooks of the same kind in the order in which they were added', () => {
    const { transactions, calls } = recording();
    transactions.run(write, { expect: { other: 1 } });
    const start = ['beforeTransaction', 'checkExpectation'];
    expect(calls).toEqual([...start, ...body, ...completion, 'stamp 1', 'stamp 2', 'checkState', 'afterTransaction']);
  });

  it('run in their reserved place, once they are started', () => {
    const { transactions } = coreParts();
    const calls: string[] = [];
    const start = transactions.hooks.reserve('stamp', () => calls.push('reserved'));
    transactions.hooks.add('stamp', () => calls.push('added'));
    transactions.run(write, NO_OPTIONS);
    expect(calls.splice(0)).toEqual(['added']);
    start();
    transactions.run(() => undefined, { evenEmpty: true });
    expect(calls).toEqual(['reserved', 'added']);
  });

  it('run in a dry run, except those that commit or label a batch', () => {
    const { transactions, calls } = recording();
    transactions.dryRun(write, NO_OPTIONS);
    expect(calls).toEqual([...body, ...completion, 'checkState']);
  });

  it('refuse a transaction with the first error of a check, and a dry run lists all', () => {
    const { transactions, engine, log } = coreParts();
    const errors = [new MemoirError('RowInvalid', 'first'), new MemoirError('BatchTooLarge', 'second')];
    transactions.hooks.set('checkChanges', 'test', () => errors[0]);
    transactions.hooks.set('checkState', 'test', () => errors[1]);
    expect(errorOf(() => transactions.run(write, NO_OPTIONS))).toBe(errors[0]);
    expect(transactions.dryRun(write, NO_OPTIONS)).toMatchObject({ violations: errors });
    expect([engine.tables.get('items')!.rowCountAt(Infinity), log.head]).toEqual([0, 0]);
  });

  it('cannot be replaced or cleared by another feature', () => {
    const { transactions, calls } = recording();
    for (const hook of [() => undefined, undefined]) {
      const error = errorOf(() => transactions.hooks.set('checkState', 'quotas', hook));
      expect(error.code).toBe('Defect');
      expect(error.message).toContain('quotas cannot set the hook checkState, which belongs to test');
    }
    transactions.run(write, NO_OPTIONS);
    expect(calls).toContain('checkState');
  });

  it('can be replaced or cleared by their own feature, which still owns a cleared hook', () => {
    const { transactions, calls } = recording();
    const { hooks } = transactions;
    hooks.set('beforeBody', 'test', () => void calls.push('replacement'));
    hooks.set('checkState', 'test', undefined);
    transactions.dryRun(write, NO_OPTIONS);
    expect(calls).toEqual(['replacement', ...body.slice(1), ...completion]);
    expect(errorOf(() => hooks.set('checkState', 'quotas', () => undefined)).code).toBe('Defect');
  });

  it('are empty without features, so that a transaction has no emit and no stream', () => {
    const { transactions } = coreParts();
    expect(Object.values(transactions.hooks).filter((hook) => hook !== undefined)).toEqual([]);
    expect(transactions.run((tx) => ['emit' in tx, 'stream' in tx], NO_OPTIONS)).toMatchObject({
      result: [false, false],
    });
    expect(() => transactions.run(write, { expect: { stream: 's', is: 'absent' } })).toThrow(MemoirError);
  });
});

it('a definition tells which constraints its table declares', () => {
  const all = table(Item, {
    primaryKey: 'id',
    references: { own: { fields: ['id'], to: 'self' } },
    limits: { rows: 0 },
    expires: 'until',
  });
  expect(declaredConstraints(definitionOf('all', all))).toEqual(['references', 'limits', 'expires']);
  expect(declaredConstraints(definitionOf('none', table(Item, { primaryKey: 'id', limits: {} })))).toEqual([]);
});
