/**
 * Writes the folders in `warned-e1a2723`, which 0.12 has opened with warnings that are errors now.
 *
 *     npx tsx test/compatibility/golden/generators/releases/warned-e1a2723.ts FOLDER BUILT_CHECKOUT_OF_e1a2723
 */
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { optionFromNullable } from 'io-ts-types';
import * as z from 'zod';

import * as index from '../../../../../src/entries/index.js';
import * as file from '../../../../../src/entries/log-file.js';
import type { Row, Store, Tx } from '../../../../random/model/harness/store-types.js';

const present = { ...index, ...file };

/** The releases, as the given version of memoir defines them. */
export function programs({ table, upgrade } = present) {
  const nicknamed = (nick: t.Mixed) => ({
    tables: { users: table(t.strict({ id: t.string, nick }), { primaryKey: 'id' }) },
    events: { Named: t.strict({ nick }) },
  });
  const rows = (fields: z.ZodRawShape) => table(z.object({ id: z.string(), ...fields }), { primaryKey: 'id' });
  const from = { customers: rows({ street: z.string().optional() }) };
  const to = { ...from, addresses: rows({ street: z.string().optional() }) };
  const move = (name: string) =>
    upgrade({ name, from, to, run: (old, tx) => void [...old.customers.scan()].map((row) => tx.addresses.put(row)) });
  return {
    strings: nicknamed(t.string),
    options: nicknamed(optionFromNullable(t.string)),
    contacts: { tables: { users: rows({ contact: z.string() }) } },
    emails: {
      tables: { users: rows({ email: z.email() }) },
      migrate: { users: { 2: ({ id, contact }: Row) => ({ id, email: contact }) } },
    },
    streets: { tables: from },
    addresses: (...names: string[]) => ({ tables: to, upgrades: names.map(move) }),
  };
}

async function write(target: string, checkout: string): Promise<void> {
  const load = (name: string): Promise<object> => import(join(checkout, 'dist', `${name}.js`));
  const released = Object.assign({}, ...(await Promise.all(['index', 'log-file'].map(load)))) as typeof present;
  const { strings, options, contacts, emails, streets, addresses } = programs(released);

  for (const kind of ['log', 'snapshot']) {
    const run = async (name: string, release: object, body?: (tx: Tx) => unknown): Promise<void> => {
      const dir = join(target, `${name}-${kind}`);
      const onError = ({ reason }: index.MemoirError): void => console.log(name, kind, reason);
      const log = released.fileLog({ dir });
      const store = (await released.openStore({ ...release, log, onError } as never)) as unknown as Store;
      if (body !== undefined) await store.transact(body);
      if (kind === 'snapshot') await store.saveSnapshot();
      await store.close();
      // A lock names the process and the machine.
      for (const one of readdirSync(dir)) if (one.startsWith('lock')) rmSync(join(dir, one));
    };
    const name = (id: string, nick: unknown) => (tx: Tx) => {
      tx['users']!.insert({ id, nick });
      tx.emit('Named', { nick }, { stream: 'names' });
    };
    await run('codec', strings, name('ada', 'Ada'));
    await run('codec', options, name('bob', { _tag: 'None' }));

    await run('step', contacts, (tx) => tx['users']!.insert({ id: 'ada', contact: 'Ada <ada@example.org>' }));
    await run('step', emails, (tx) => tx['users']!.insert({ id: 'bob', email: 'bob@example.org' }));

    await run('upgrade', streets, (tx) => tx['customers']!.insert({ id: 'ada', street: 'Mill Lane' }));
    await run('upgrade', addresses('move'));
    await run('upgrade', streets, (tx) => tx['customers']!.insert({ id: 'bob', street: 'High Street' }));
    await run('upgrade', addresses('move'), (tx) => tx['addresses']!.insert({ id: 'cy', street: 'New Road' }));
  }
}

if (process.argv[1] === import.meta.filename) await write(process.argv[2]!, process.argv[3]!);
