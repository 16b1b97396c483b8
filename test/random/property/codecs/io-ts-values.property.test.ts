// Whatever an io-ts codec decodes can be stored, and what is read passes `is` and encodes to the same value.

import * as fc from 'fast-check';
import * as t from 'io-ts';
import { filter, firstValueFrom } from 'rxjs';
import { expect, it } from 'vitest';

import { avro } from '../../../../src/entries/avro.js';
import { connect } from '../../../../src/entries/client.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { createStore, json, openStore, readSnapshot, table } from '../../../../src/entries/index.js';
import { queryOn } from '../../../../src/entries/query.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { decodables } from '../../../support/codecs/random-io-ts-codecs.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { runs } from '../../../support/setup/runs.js';

const samples = decodables.chain(({ codec, inputs }) => fc.tuple(fc.constant(codec), inputs));

/** The definitions for a codec. `check` compares what was read with the decoded input. */
function sceneOf(codec: t.Mixed, input: unknown) {
  const Row = t.type({ id: t.string, value: codec });
  const decoded = Row.decode({ id: 'r', value: input });
  if (decoded._tag === 'Left') throw new Error(`${codec.name} does not decode its input`);
  const row = decoded.right;
  const check = (read: unknown): void => {
    expect(Row.is(read)).toBe(true);
    expect(Row.encode(read as typeof row)).toEqual(Row.encode(row));
  };
  const tables = { rows: table(Row, { primaryKey: 'id' }) };
  const events = { Written: Row };
  const write = commandOn(tables, events)(
    Row,
    (tx, given) => {
      check(given);
      check(tx.rows.put(given));
      tx.emit('Written', given, { stream: 's' });
    },
    { allow: true },
  );
  return { row, check, tables, events, commands: { write } };
}

it.each([json, avro])('survive the log in a folder and a snapshot, as $name', async (codec) => {
  const property = fc.asyncProperty(samples, async (sample) => {
    const { row, check, ...definitions } = sceneOf(...sample);
    const dir = testFolder();
    const open = () => openStore({ ...definitions, codec, log: fileLog({ dir }) });
    {
      await using first = await open();
      await first.run('write', row);
    }
    await using store = await open();
    const batch = await store.batch(store.head);
    check(store.read((db) => db.rows.get('r')));
    check(batch.changes[0]!.after);
    check(batch.events[0]!.data);
    const snapshot = await readSnapshot(await store.snapshot().toBytes(), { codec });
    const restored = createStore({ ...definitions, codec, snapshot });
    check(restored.now().rows.get('r'));
    restored.check();
  });
  await fc.assert(property, { numRuns: runs(250) });
});

it('survive the way from a client to its server and back', async () => {
  const property = fc.asyncProperty(samples, async (sample) => {
    const { row, check, tables, events, commands } = sceneOf(...sample);
    const user = { id: 'ada' };
    const store = createStore({ tables: { ...tables, ...sessionTables() }, events });
    const handler = serve(store, { commands, authenticate: () => ({ user }), access: { rows: { read: true } } });
    try {
      const fetch = (url: string, init?: RequestInit) => handler(new Request(url, init));
      const errors: unknown[] = [];
      const onError = (error: unknown) => void errors.push(error);
      using client = connect({ url: 'http://rows.test', tables, commands, user, fetch, onError });
      await client.run('write', row);
      const results = client.live(queryOn(tables)('rows')).pipe(filter(({ isLoading }) => !isLoading));
      check((await firstValueFrom(results)).value[0]);
      check([...store.stream('s').read()][0]!.data);
      expect(errors).toEqual([]);
    } finally {
      handler.close();
    }
  });
  await fc.assert(property, { numRuns: runs(250) });
});
