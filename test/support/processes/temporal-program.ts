/** Reads `Temporal.Now` in each kind of function, and prints outcomes and warnings. */
import { z } from 'zod';

import { commandOn } from '../../../src/entries/commands.js';
import { createFsm, openNode } from '../../../src/entries/fsm.js';
import { createStore, projection, table, type MemoirError } from '../../../src/entries/index.js';
import { serve, sessionTables } from '../../../src/entries/server.js';
import { localCluster } from '../../../src/entries/testing.js';

const { Now } = Reflect.get(globalThis, 'Temporal') as {
  readonly Now: { instant(): { readonly epochMilliseconds: number }; plainDateISO(): { readonly year: number } };
};
const isLate = (): boolean => Now.instant().epochMilliseconds > 0;

const warnings: string[] = [];
const shared = {
  onError: (error: unknown) => void warnings.push(`${(error as MemoirError).reason}: ${(error as Error).message}`),
};
const Row = z.object({ id: z.string(), isLate: z.boolean() });
const tables = { rows: table(Row, { primaryKey: 'id' }) };
const put = commandOn(tables)(z.string(), (tx, id) => tx.rows.put({ id, isLate: isLate() }).isLate, {
  allow: true,
});
const commands = { put };

function fold(): unknown {
  const events = { Added: z.object({ id: z.string() }) };
  const days = projection({
    name: 'days',
    events,
    tables,
    on: { Added: (tx, { data: { id } }) => void tx.rows.put({ id, isLate: Now.plainDateISO().year > 1970 }) },
  });
  using store = createStore({ ...shared, tables: {}, events, projections: [days] });
  for (const id of ['a', 'b']) store.transact((tx) => tx.emit('Added', { id }));
  return store.now().rows.get('b')?.isLate;
}

async function runServed(): Promise<unknown> {
  using store = createStore({ ...shared, tables: { ...tables, ...sessionTables() } });
  const handler = serve(store, {
    onError: shared.onError,
    commands,
    access: {},
    authenticate: () => ({ user: { id: 'ada' } }),
  });
  return await handler.run('put', 'a', { user: { id: 'ada' } });
}

async function runAndMigrate() {
  const previous = { tables, commands };
  const next = { rows: table(Row.extend({ isMigrated: z.boolean() }), { primaryKey: 'id' }) };
  const clear = commandOn(next)(z.string(), (tx, id) => void tx.rows.delete(id));
  const migrate = { rows: { 2: (row: z.infer<typeof Row>) => ({ ...row, isMigrated: isLate() }) } };
  const release = { release: 2, tables: next, commands: { clear }, migrate } as const;
  const cluster = localCluster();
  await using other = await openNode({ ...shared, ...previous, consensus: cluster.member('a') });
  await using node = await openNode({ ...shared, onError() {}, ...release, consensus: cluster.member('b') });
  const { value } = await other.run('put', 'a');
  const refusal = await node.read(() => undefined).catch(({ cause }: MemoirError) => (cause as MemoirError).code);
  return { value, refusal };
}

function runOnBareMachine(): string {
  using fsm = createFsm({ ...shared, tables, commands });
  try {
    return fsm.apply({ index: 1, term: 1, data: fsm.encode('put', 'a') }).status;
  } catch (error) {
    return (error as MemoirError).code;
  }
}

const early = [fold(), await runServed()];
const { value, refusal } = await runAndMigrate();
const outcomes = [...early, value, isLate()];
console.log(JSON.stringify({ outcomes, refusal, bare: runOnBareMachine(), warnings: [...new Set(warnings)] }));
