// `openNode` receives this module's exports, so export `events`, `migrate`, `drop` and other definitions here too.
// Export nothing else, except types. If this module imports values from the commands or the access rules, every
// release converts all rows.
import { table } from 'memoir';
import { sessionTables } from 'memoir/server';
import * as z from 'zod';

const Task = z.object({ id: z.string(), owner: z.string(), title: z.string(), done: z.boolean() });

export const tables = {
  tasks: table(Task, { primaryKey: 'id', indexes: { byOwner: ['owner'] } }),
  ...sessionTables(), // with these, a command that is retried on another node runs only once
};
