// Both `openStore` and `memoir plan` receive this module's exports, so export `migrate`, `projections` and other
// definitions here too. Export nothing else, except types.
import { event, table } from 'memoir';
import { sessionTables } from 'memoir/server';
import * as z from 'zod';

const Task = z.object({ id: z.string(), owner: z.string(), title: z.string(), done: z.boolean() });

// All current rows are in memory. With these limits, a write fails before a heap of 256 MiB is full, which Node gets in
// a container of 512 MiB. Raise both in proportion to your heap, `store.stats().memory.limitBytes`.
// Give each table that can grow a share. Do not limit the whole store: that would also count the outcomes of commands.
const limits = { rows: 100_000, bytes: 20 * 2 ** 20 };

export const tables = {
  tasks: table(Task, { primaryKey: 'id', indexes: { byOwner: ['owner'] }, limits }),
  // These tables store the outcomes of commands, so that a retried command runs only once.
  ...sessionTables(),
};

export const events = {
  // `personal` tells an erasure which fields hold personal data. This event has none.
  TaskCompleted: event(z.object({ task: z.string() }), { personal: [] }),
};

// Export your effects here, such as emails: see node_modules/memoir/docs/changes/effects.md. For example:
//   import { effects as defineEffects } from 'memoir';
//   import { effectCommands } from './effect-commands.ts';
//   export const effects = [
//     defineEffects({ name: 'review', events, on: {
//       async TaskCompleted({ data }, { key }) {
//         await sendEmail(`Task ${data.task} is done.`, { idempotencyKey: key });
//         await effectCommands.run('add', { title: `Review ${data.task}` }, { user: { id: 'bob' }, id: key });
//       },
//     } }),
//   ];

// Export the commands that only your own code runs, with `store.run`. For example, for the webhook in routes.ts:
//   import { commandOn } from 'memoir/commands';
//   export const commands = {
//     ship: commandOn(tables, events)(z.string(), (tx, owner, { idFor }) => {
//       tx.tasks.insert({ id: idFor('task'), owner, title: 'Ship the order', done: false });
//     }),
//   };
