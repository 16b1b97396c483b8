import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { expect, it } from 'vitest';

import {
  createStore,
  event,
  openReplica,
  openStore,
  table,
  type Transaction,
} from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import { fastDisk } from '../../../../support/logs/fast-disk.js';
import { eraseAsAdvised } from '../../../../support/stores/erase-as-advised.js';

const tables = { people: table(t.strict({ id: t.string, email: t.string }), { primaryKey: 'id' }) };
const Mailed = event(t.strict({ to: t.string }), {
  personal: { table: 'people', key: ({ to }) => (to === ADA ? 'person-1' : undefined), fields: { to: 'erased' } },
});
const Weighed = t.strict({ person: t.string, kg: t.number });
const personal = { table: 'people', key: 'person', fields: { kg: 0 } } as const;
const events = { Mailed, Weighed: event(Weighed, { personal }) };
const options = { tables, events, streamsAsState: true, stateHash: true };

const [ADA, BOB] = ['ada@example.org', 'bob@example.org'];
const row = { table: 'people', key: 'person-1' } as const;

type Tx = Transaction<typeof tables, typeof events>;

/** Ada is in the data, `meta` and ids of the stream `all`, in a truncated event, and in the name of a stream. */
async function fill(store: { transact(body: (tx: Tx) => void, options: object): unknown }): Promise<void> {
  for (const [i, to] of [ADA, ADA, BOB].entries()) {
    const person = to === ADA ? 'person-1' : 'person-2';
    const body = (tx: Tx): void => {
      tx.people.put({ id: person, email: to });
      tx.emit('Mailed', { to }, { stream: 'all' });
      tx.emit('Weighed', { person, kg: 70 + i }, { stream: 'all' });
      tx.emit('Mailed', { to }, { stream: `inbox ${to}` });
    };
    await store.transact(body, { meta: { actor: to }, id: `${i} ${to}` });
  }
  await store.transact((tx) => tx.stream('all').truncate(2), {});
}

const ERASED = [{ kg: 0 }, { to: 'erased' }, { kg: 0 }, { to: BOB }, { kg: 72 }].map((data) => ({ data }));

it('an erasure covers streamsAsState events whose batches are deleted, in the store and its replica', async () => {
  const store = createStore({ ...options, keep: { batches: 1 } });
  const replica = openReplica({ ...options, lineage: store.lineage });
  store.changes({ erasures: 'replicate' }).subscribe((batch) => replica.apply(batch));
  await fill(store);
  await eraseAsAdvised(store, row, { texts: [ADA] });
  for (const one of [store, replica.store]) {
    expect([...one.stream('all').read()]).toMatchObject(ERASED);
    expect([one.stream(`inbox ${ADA}`).head, one.stream(`inbox ${BOB}`).head]).toEqual([0, 1]);
    expect(new TextDecoder().decode(await one.snapshot().toBytes())).not.toContain(ADA);
  }
  expect(replica.store.stateHash()).toBe(store.stateHash());
  store.transact((tx) => tx.emit('Mailed', { to: 'another' }, { stream: `inbox ${ADA}` }));
  expect([...store.stream(`inbox ${ADA}`).read()]).toMatchObject([{ position: 1, data: { to: 'another' } }]);
});

it('an erasure removes the values from files that were written with an older version of the event', async () => {
  const dir = testFolder();
  const log = () => fileLog({ dir, host: { disk: fastDisk } });
  const old = await openStore({ ...options, log: log() });
  await fill(old);
  await old.saveSnapshot();
  await old.close();

  const migrate = { 2: (data: object) => ({ ...data, unit: 'kg' }) };
  const Next = event(t.strict({ ...Weighed.type.props, unit: t.string }), { personal, migrate });
  const open = () => openStore({ ...options, events: { Mailed, Weighed: Next }, log: log() });
  const store = await open();
  await eraseAsAdvised(store, row, { texts: [ADA] });
  expect(await Array.fromAsync(store.stream('all').read())).toMatchObject(ERASED);
  await store.close();
  for (const file of readdirSync(dir))
    expect(readFileSync(join(dir, file), 'latin1')).not.toMatch(/ada@example|"kg":7[01]/);

  for (const isFromLog of [false, true]) {
    if (isFromLog) for (const file of readdirSync(dir)) if (file.startsWith('snapshot-')) rmSync(join(dir, file));
    await using again = await open();
    expect(await Array.fromAsync(again.stream('all').read())).toMatchObject(ERASED);
    expect(again.stateHash()).toBe(store.stateHash());
    again.check();
  }
});
