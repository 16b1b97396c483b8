import { expect, it } from 'vitest';

import { deskAccess, servedDesk } from '../../../../support/servers/served-desk.js';

async function warningsOf(access: object) {
  const { errors } = servedDesk({ access });
  await Promise.resolve();
  return errors;
}

const open = { read: true };

it('warns of a table that every user can read if it refers to a table with hidden rows', async () => {
  expect(await warningsOf({ ...deskAccess, notes: open })).toMatchObject([
    { reason: 'ChildTableOpen', table: 'notes' },
  ]);
});

it.each([
  ['both are open', { tickets: open, notes: open }],
  ['the other one is not served', { notes: open }],
  [
    'a rule function explicitly opens it, even if its child tables are open',
    { ...deskAccess, tickets: { read: () => true }, notes: open },
  ],
])('reports nothing if %s', async (_, access) => {
  expect(await warningsOf(access)).toEqual([]);
});
