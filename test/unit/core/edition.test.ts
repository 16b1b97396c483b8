import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore as createCoreStore } from '../../../src/entries/core.js';
import { createStore, table } from '../../../src/entries/index.js';

const Task = t.intersection([t.type({ id: t.string }), t.partial({ due: t.string })]);
const tables = { tasks: table(Task, { primaryKey: 'id' }) };
const task = { id: 't1', due: 'Monday' };

describe.each([
  ['memoir/core', createCoreStore],
  ['memoir', createStore as unknown as typeof createCoreStore],
])('the edition of a store of %s', (_, create) => {
  function storeWith(options: object) {
    const store = create({ tables, mode: 'production', ...options });
    store.transact((tx) => tx.tasks.insert(task));
    return store;
  }

  /** Which rules the store follows. */
  function rulesOf(options: object) {
    const store = storeWith(options);
    return {
      freezes: Object.isFrozen(store.now().tasks.get('t1')),
      refuses: store.with((tx) => tx.tasks.update('t1', { due: undefined })).violations.length > 0,
      records: store.transact(() => undefined, { id: 'empty' }).offset === 2,
    };
  }

  it('turns on its rules, also for options that are undefined', () => {
    const all = { freezes: true, refuses: true, records: true };
    expect(rulesOf({ edition: 2027 })).toEqual(all);
    expect(rulesOf({ edition: 2027, freezeRows: undefined, evenEmpty: undefined })).toEqual(all);
  });

  it('yields to explicit options, and changes nothing if it is left out', () => {
    const none = { freezes: false, refuses: false, records: false };
    expect(rulesOf({ edition: 2027, freezeRows: false, undefinedInPatch: 'clear', evenEmpty: false })).toEqual(none);
    expect(rulesOf({ edition: undefined })).toEqual(none);
  });

  it.each([2026, 2028, '2027', null])('is refused if it is %j', (edition) => {
    expect(() => storeWith({ edition })).toThrow('edition: must be 2027 or 2027.1 or left out');
  });

  it.each(['undefinedInPatch', 'evenEmpty', 'erasures'])('refuses an invalid %s', (path) => {
    expect(() => storeWith({ [path]: 'yes' })).toThrow(expect.objectContaining({ code: 'DefinitionInvalid', path }));
  });

  it('refuses undefined in a patch, and names a way to clear the field that works', () => {
    const store = storeWith({ edition: 2027 });
    const patch = () => store.transact((tx) => tx.tasks.update('t1', { due: undefined }));
    expect(patch).toThrow(expect.objectContaining({ code: 'RowInvalid', reason: 'UndefinedInPatch', path: 'due' }));
    expect(patch).toThrow('update(key, ({ due, ...rest }) => rest)');
    expect(store.now().tasks.get('t1')).toEqual(task);
    store.transact((tx) => tx.tasks.update('t1', ({ id }) => ({ id })));
    expect(store.now().tasks.get('t1')).toStrictEqual({ id: 't1' });
  });

  it('remembers an empty transaction only if it has an id, and does not opt out', () => {
    const store = storeWith({ edition: 2027 });
    store.transact(() => undefined);
    store.transact(() => undefined, { id: 'again', evenEmpty: false });
    expect(store.head).toBe(1);
    store.transact((tx) => tx.tasks.delete('t2'), { id: 'once' });
    store.transact((tx) => tx.tasks.insert({ id: 't2' }));
    expect(store.transact((tx) => tx.tasks.delete('t2'), { id: 'once' })).toMatchObject({ repeated: true, offset: 2 });
    expect(store.now().tasks.has('t2')).toBe(true);
  });
});
