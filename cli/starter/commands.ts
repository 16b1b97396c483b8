import { commandOn, Rejection } from 'memoir/commands';
import * as z from 'zod';

import type { User } from './login.ts';
import { events, tables } from './schema.ts';

const command = commandOn(tables, events).forUser<User>();

// Access rules apply only to reads. `allow` says who may run a command.
export const commands = {
  add: command(
    z.object({ title: z.string().min(1).max(200) }),
    (tx, { title }, { user, idFor }) => tx.tasks.insert({ id: idFor('task'), owner: user.id, title, done: false }).id,
    { allow: true },
  ),
  complete: command(
    z.object({ id: z.string() }),
    (tx, { id }) => {
      if (tx.tasks.getOrThrow(id).done) throw new Rejection('AlreadyDone', `task ${id} is already done`);
      tx.tasks.update(id, { done: true });
      tx.emit('TaskCompleted', { task: id });
    },
    { allow: (tx, user, { id }) => tx.tasks.get(id)?.owner === user.id },
  ),
  delete: command(z.object({ id: z.string() }), (tx, { id }) => void tx.tasks.delete(id), {
    allow: (tx, user, { id }) => tx.tasks.get(id)?.owner === user.id,
  }),
};
