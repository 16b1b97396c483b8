// `openNode` receives this module's exports, so export `events`, `migrate`, `upgrades` and other definitions here too.
// Export nothing else, except types.
import { table } from 'memoir';
import { sessionTables } from 'memoir/server';
import * as z from 'zod';

const Task = z.object({ id: z.string(), owner: z.string(), title: z.string(), done: z.boolean() });

// All current rows are in memory. With these limits, a command fails before a heap of 1 GiB is full, which Node gets in
// a container of 2 GiB. Change both in proportion to your smallest node's heap.
// Give each table that can grow a share. Do not limit the whole store: that would also count the outcomes of commands.
const limits = { rows: 400_000, bytes: 80 * 2 ** 20 };

export const tables = {
  tasks: table(Task, { primaryKey: 'id', indexes: { byOwner: ['owner'] }, limits }),
  ...sessionTables(), // with these, a command that is retried on another node runs only once
};
