import { expect, it } from 'vitest';
import { z } from 'zod';

import { avro } from '../../../../src/entries/avro.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { table } from '../../../../src/entries/index.js';
import { markOf } from '../../../../src/fsm/command-encoding.js';

const tables = { rows: table(z.object({ id: z.string() }), { primaryKey: 'id' }) };
const commands = { put: commandOn(tables)(z.string(), (tx, id) => void tx.rows.put({ id })) };

it('names `previous` when it refuses an option of 0.12', () => {
  const options = { tables, commands, freezeRows: true };
  expect(() => createFsm(options)).toThrow('unknown option: use previous, onInvalid,');
});

it('reads the rules of a snapshot in JSON on a machine with another codec', async () => {
  using source = createFsm({ tables, commands });
  source.apply({ index: 1, term: 1, data: source.encode('put', 'a') });
  using machine = createFsm({ tables, commands, codec: avro });
  await machine.restore(source.snapshot().persist());
  expect(machine.store.now().rows.has('a')).toBe(true);
  expect(markOf(machine.encode('put', 'b'))).toBe(3);
});
