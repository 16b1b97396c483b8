import { describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { connect } from '../../../src/entries/client.js';
import { commandOn, readStale } from '../../../src/entries/commands.js';
import { openNode } from '../../../src/entries/fsm.js';
import { createStore, projection, table } from '../../../src/entries/index.js';
import { queryOn } from '../../../src/entries/query.js';
import { serve, sessionTables } from '../../../src/entries/server.js';
import { localCluster } from '../../../src/entries/testing.js';
import { watch } from '../../support/servers/synced-desk.js';
import { olderRules } from '../../support/stores/older-rules.js';

const items = table(z.object({ id: z.int(), price: z.number().overwrite((euros) => euros * 100) }), {
  primaryKey: 'id',
});
const Note = z.object({ id: z.int(), text: z.string(), secret: z.string() });
const notes = table(Note, { primaryKey: 'id' });
const copied = projection({
  name: 'copied',
  sources: { notes },
  tables: { copies: table(Note, { primaryKey: 'id' }) },
  on: { changes: { notes: (tx, { after }) => void tx.copies.put(after!) } },
});
const tables = { items, notes, ...copied.tables };
const command = commandOn(tables).forUser();
const note = (id: number) => ({ id, text: 'a', secret: 's' });
const open = { allow: true } as const;
const commands = {
  price: command(z.number(), (tx, price) => void tx.items.put({ id: 1, price }), open),
  add: command(z.int(), (tx, id) => tx.notes.insert(note(id)), open),
  count: command(z.int(), (tx, id) => [tx.notes.insert(note(id)).id, tx.copies.size], open),
  countStale: command(z.int(), (tx, id) => [tx.notes.insert(note(id)).id, readStale(tx, () => tx.copies.size)], open),
};
const rules = { onError() {} } as const;
const definitions = { ...rules, tables: { items, notes, ...sessionTables() }, projections: [copied] };
const user = { id: 'ada' };

async function activeNode(): Promise<object> {
  const node = await openNode({ ...definitions, commands, consensus: localCluster().member('a') });
  onTestFinished(() => node.close());
  await node.waitForRelease();
  return node;
}

function clientOf(served: object) {
  const hiding = { read: true, hide: ['secret'] };
  const access = { items: { read: true }, notes: hiding, copies: hiding };
  const handler = serve(served as never, { commands, access, authenticate: () => ({ user }), onError() {} } as never);
  const fetch = (url: string, init: RequestInit) => handler(new Request(url, init));
  const client = connect({ ...rules, url: 'http://shop.test', tables, commands, user, fetch });
  onTestFinished(() => client.close().then(() => handler.close()));
  return { client, seen: watch(client.live(queryOn(tables)('items'))) };
}

describe.each([
  ['a store', () => Promise.resolve(createStore(definitions))],
  ['a node', activeNode],
])('a client of %s', (_title, start) => {
  it('does not show a row that its schema would change again', async () => {
    const { client, seen } = clientOf(await start());
    await client.run('price', 0);
    const refused = client.run('price', 12.5);
    expect(seen.last().value).toEqual([{ id: 1, price: 0 }]);
    await expect(refused).rejects.toMatchObject({ code: 'RowInvalid' });
  });

  it('gets a final refusal for a read after a write, except within readStale', async () => {
    const { client } = clientOf(await start());
    await expect(client.run('count', 1)).rejects.toMatchObject({ code: 'OptionInvalid' });
    expect(await client.run('countStale', 1)).toEqual([1, 0]);
  });

  it("gets a result that the server must compare with a projection's rows", async () => {
    const { client } = clientOf(await start());
    expect(await client.run('add', 1)).toEqual({ id: 1, text: 'a' });
  });
});

it('takes the rows of the server as they are', async () => {
  const { client, seen } = clientOf(
    createStore({ ...definitions, ...olderRules({ requireStableRows: false, mode: 'production' }) }),
  );
  await client.run('price', 12.5);
  expect(seen.last().value).toEqual([{ id: 1, price: 1250 }]);
});
