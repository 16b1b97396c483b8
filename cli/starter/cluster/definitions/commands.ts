import { commandOn } from 'memoir/commands';
import * as z from 'zod';

import type { User } from './access.ts';
import { tables } from './schema.ts';

const command = commandOn(tables).forUser<User>();

// The leader runs a command, and the other nodes apply its changes. If clients run these commands too, they must get
// the same result, so use `tx.at` and `idFor` instead of the clock and randomness.
export const commands = {
  add: command(
    z.object({ title: z.string().min(1).max(200) }),
    (tx, { title }, { user, idFor }) => tx.tasks.insert({ id: idFor('task'), owner: user.id, title, done: false }),
    { allow: true },
  ),
  complete: command(z.object({ id: z.string() }), (tx, { id }) => void tx.tasks.update(id, { done: true }), {
    allow: (tx, user, { id }) => tx.tasks.get(id)?.owner === user.id,
  }),
  delete: command(z.object({ id: z.string() }), (tx, { id }) => void tx.tasks.delete(id), {
    allow: (tx, user, { id }) => tx.tasks.get(id)?.owner === user.id,
  }),
};
