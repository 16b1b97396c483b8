/**
 * Prints the messages of a subscription until it is killed: `node erasing-subscriber DIR`. After the load, it erases
 * the row `ada` if that exists, and never acknowledges its deletion.
 */
import * as t from 'io-ts';

import { openStore, table } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';

const tables = { users: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const store = await openStore({ tables, environment: 'test', log: fileLog({ dir: process.argv[2]! }) });
if (!store.now().users.has('bob')) for (const id of ['ada', 'bob']) await store.transact((tx) => tx.users.put({ id }));

store.changes({ name: 'copy', initial: true }).subscribe(({ marker, changes, ack }) => {
  for (const { kind, key } of changes) console.log(kind, key);
  if (marker !== undefined) console.log(marker);
  if (changes[0]?.kind !== 'delete') ack();
  if (marker === 'loaded' && store.now().users.has('ada')) void store.erase({ table: 'users', key: 'ada' });
});
setInterval(() => undefined, 60_000);
