import { expect, it } from 'vitest';
import { z } from 'zod';

import { avro } from '../../../src/entries/avro.js';
import { commandOn } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { readSnapshot, table } from '../../../src/entries/index.js';

const WIDE = 2n ** 63n;

const Account = z.object({ id: z.string(), wei: z.array(z.bigint()), note: z.unknown() });
const tables = { accounts: table(Account, { primaryKey: 'id' }) };
const events = { Paid: z.object({ wei: z.bigint() }) };
const command = commandOn(tables, events);
const commands = {
  narrow: command(z.string(), (tx, id) => void tx.accounts.put({ id, wei: [WIDE - 1n], note: WIDE })),
  wide: command(z.string(), (tx, id) => void tx.accounts.put({ id, wei: [WIDE], note: null })),
  emit: command(z.string(), (tx) => void tx.emit('Paid', { wei: WIDE })),
  idle: command(z.string(), () => undefined),
};

it.each([
  ['json', 'a wide bigint in a row', ['wide', 'idle']],
  ['json', 'one in a row that the newest batch has replaced', ['wide', 'narrow']],
  ['json', 'one in an event of the newest batch', ['emit']],
  ['avro', 'one only in its past, or in plain data', ['wide', 'narrow', 'idle']],
] as const)('a machine with Avro writes %s for a state with %s', async (codec, _, names) => {
  using fsm = createFsm({ tables, events, commands, codec: avro });
  using restored = createFsm({ tables, events, commands, codec: avro });
  for (const [i, name] of names.entries()) fsm.apply({ index: i + 1, term: 1, data: fsm.encode(name, 'a') });
  await restored.restore(fsm.snapshot().persist());
  expect(restored.stateHash()).toBe(fsm.stateHash());
  const withoutAvro = readSnapshot(await fsm.store.snapshot().toBytes());
  expect(await withoutAvro.then(() => 'json').catch(() => 'avro')).toBe(codec);
});
