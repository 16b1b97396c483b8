import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, openReplica, table, upgrade, type Upgrade } from '../../../../src/entries/index.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';

const customers = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const others = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const valid = { name: 'a', from: { customers }, to: { customers }, run: () => undefined };
const define = (options: object) => () => upgrade(options as never);
const open = (upgrades: unknown) => () => createStore({ tables: { customers }, upgrades: upgrades as Upgrade[] });

describe('upgrade', () => {
  it.each([
    [undefined, 'upgrade() needs { name, from, to, run }'],
    [{ ...valid, old: 1 }, 'old: is not an option of upgrade, which has name, from, to, migrate, portions, run'],
    [{ ...valid, name: '' }, 'name: must be a well-formed, non-empty string, got ""'],
    [{ ...valid, run: 3 }, 'run: must be a function, got 3'],
    [{ ...valid, from: {} }, 'from: must be an object with tables by name, got {}'],
    [{ ...valid, from: { customers: 1 } }, 'from.customers: must be a table made by table(codec, …), got 1'],
    [{ ...valid, from: { close: customers } }, 'tables.close: this name is reserved'],
    [{ ...valid, to: [] }, 'to: must be an object with tables by name, got []'],
    [{ ...valid, migrate: { others: {} } }, 'migrate.others: is not a table of the store'],
    [{ ...valid, portions: 5 }, "portions: must be such as { of: 'customers' }, got 5"],
    [{ ...valid, portions: { of: 'others' } }, 'portions.of: must be one of customers, got "others"'],
    [{ ...valid, portions: { of: 'customers', rows: 0 } }, 'portions.rows: must be a whole number from 1, got 0'],
    [{ ...valid, portions: { of: 'customers', size: 1 } }, 'portions.size: unknown option: use of, rows'],
  ])('refuses %o', (options, message) => {
    expect(define(options as object)).toThrow(
      expect.objectContaining({ code: 'DefinitionInvalid', message: expect.stringContaining(message) }),
    );
  });
});

describe('the option upgrades', () => {
  it.each([
    [{}, 'upgrades: must be a list such as [upgrade({ … })], got {}'],
    [[valid], 'upgrades.0: must be made by upgrade({ … }), got { name: "a"'],
    [[upgrade(valid), upgrade(valid)], 'upgrades: two have the name "a": rename the newer one'],
    [
      [upgrade({ ...valid, to: { customers: others } })],
      'upgrades.0.to.customers: must be the table that the store has under this name',
    ],
  ])('refuses %o', (upgrades, message) => {
    expect(open(upgrades)).toThrow(
      expect.objectContaining({ code: 'DefinitionInvalid', message: expect.stringContaining(message) }),
    );
  });

  it('is refused by replicas and state machines, which say what to do', () => {
    const upgrades = [upgrade(valid)];
    expect(() => openReplica({ tables: { customers }, upgrades } as never)).toThrow(/gets upgraded rows: leave it out/);
    const commands = { add: commandOn({ customers })(t.string, (tx, id) => void tx.customers.insert({ id })) };
    expect(() => createFsm({ tables: { customers }, commands, upgrades } as never)).toThrow(
      /keep the old tables until a command has moved their rows/,
    );
  });
});
