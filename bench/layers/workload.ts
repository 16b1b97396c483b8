import * as z from 'zod';

import { table, type Transaction } from 'memoir';
import { commandOn } from 'memoir/commands';

const STATUSES = ['open', 'running', 'blocked', 'done'] as const;

const Task = z.object({
  id: z.string(),
  namespace: z.string(),
  name: z.string(),
  status: z.enum(STATUSES),
  priority: z.number(),
  createdAt: z.number(),
  tags: z.array(z.string()),
});

export const tables = {
  tasks: table(Task, {
    primaryKey: 'id',
    indexes: { byName: { on: ['namespace', 'name'], unique: true }, byStatus: ['status'], byPriority: ['priority'] },
  }),
};

export const INDEXES = ['byName', 'byStatus', 'byPriority'] as const;

const Move = z.object({ id: z.string(), status: z.enum(STATUSES), priority: z.number() });

export type Tx = Transaction<typeof tables>;

/** Changes two indexed fields of a row. */
export function move(tx: Pick<Tx, 'tasks'>, { id, status, priority }: z.infer<typeof Move>): void {
  tx.tasks.update(id, { status, priority });
}

export const commands = { move: commandOn(tables)(Move, move) };

function idOf(i: number): string {
  return `${(Math.imul(i, 2654435761) >>> 0).toString(16).padStart(8, '0')}-${i}`;
}

/** The i-th row, with a pseudo-random id. */
export function taskOf(i: number): z.infer<typeof Task> {
  return {
    id: idOf(i),
    namespace: `namespace-${i % 50}`,
    name: `task-${i}`,
    status: STATUSES[i % STATUSES.length]!,
    priority: (i * 7919) % 1000,
    createdAt: 1_700_000_000_000 + i,
    tags: i % 3 === 0 ? [] : [`tag-${i % 40}`],
  };
}

/** The i-th update, of one of the first `rows` rows. No other has its priority, so it always changes the row. */
export function moveOf(i: number, rows: number): z.infer<typeof Move> {
  return { id: idOf((i * 7919) % rows), status: STATUSES[(i >> 2) % STATUSES.length]!, priority: 1000 + i };
}
