import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { avro } from '../../../src/entries/avro.js';
import { commandOn, Rejection } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { table } from '../../../src/entries/index.js';
import { sessionTables } from '../../../src/entries/server.js';
import { withCode } from '../../support/assertions/thrown-errors.js';
import { bytesOf, machine } from '../../support/state-machines/row-machine.js';

const DAY_MS = 86_400_000;

const accounts = table(z.object({ id: z.string(), cents: z.int() }), { primaryKey: 'id' });
const tables = { accounts, ...sessionTables() };
const book = commandOn(tables)(z.int(), (tx, amount) => {
  const cents = (tx.accounts.get('a')?.cents ?? 0) + amount;
  if (cents < 0) throw new Rejection('Overdrawn', 'the balance is too low', { cents });
  tx.accounts.put({ id: 'a', cents });
  return cents;
});

describe.each([{}, { codec: avro }] as const)('an id with the options of case %#', (given) => {
  function bank() {
    const fsm = createFsm({ tables, commands: { book }, ...given });
    const run = (cents: number, id?: string, at = 0) =>
      fsm.apply({ index: fsm.appliedIndex + 2, term: 1, data: fsm.encode('book', cents, { id, at }) });
    return { fsm, run };
  }

  it('gets the first result for a day, also after a restore', async () => {
    const [first, restored] = [bank(), bank()];
    expect(first.run(100, 'p')).toMatchObject({ status: 'accepted', value: 100 });
    await restored.fsm.restore(await bytesOf(first.fsm));
    for (const { run } of [first, restored]) {
      expect(run(1)).toMatchObject({ value: 101 });
      expect(run(100, 'p', DAY_MS - 1)).toMatchObject({ status: 'accepted', value: 100, repeated: true });
      expect(run(100, 'p', DAY_MS + 1)).toMatchObject({ status: 'accepted', value: 201 });
    }
    expect(restored.fsm.stateHash()).toBe(first.fsm.stateHash());
  });

  it.each([100, -100])('gets the index and the offset of the first entry that books %i', async (cents) => {
    const [first, restored] = [bank(), bank()];
    first.run(1);
    expect(first.run(cents, 'p')).toMatchObject({ index: 4, offset: 2 });
    first.run(1);
    await restored.fsm.restore(await bytesOf(first.fsm));
    for (const { fsm, run } of [first, restored]) {
      expect(run(cents, 'p')).toMatchObject({ index: 4, offset: 2, repeated: true });
      expect([fsm.appliedIndex, run(7, 'p')]).toMatchObject([8, { index: 10, code: 'Conflict' }]);
    }
  });

  it('gets the first rejection', () => {
    const { run } = bank();
    run(-5, 'p');
    run(100);
    expect(run(-5, 'p')).toMatchObject({
      status: 'rejected',
      code: 'Overdrawn',
      data: { cents: -5 },
      repeated: true,
    });
  });

  it('is refused for another input', () => {
    const { run } = bank();
    run(1, 'p');
    expect(run(2, 'p')).toMatchObject({ status: 'rejected', code: 'Conflict' });
  });

  it('gives an empty machine the current rules', () => {
    const { fsm, run } = bank();
    run(1, 'p');
    expect(fsm.encode('book', 1)[0]).toBe(10);
  });

  it.each([{ id: '' }, { id: 7 }, { id: null }, { Id: 'p' }, null])('is refused in the options %o', (options) => {
    expect(() => bank().fsm.encode('book', 1, options as never)).toThrow(withCode('OptionInvalid'));
  });
});

it('an id needs the session tables', () => {
  expect(() => machine().encode('put', { id: 'a', n: 1 }, { id: 'p' })).toThrow('sessionTables()');
});
