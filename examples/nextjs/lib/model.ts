// The definitions that the server and the browser share.
import { commandOn, Rejection } from 'memoir/commands';
import { table } from 'memoir/core';
import { queryOn } from 'memoir/query';
import { z } from 'zod';

const Task = z.object({ id: z.string(), title: z.string(), addedAt: z.number() });

export const tables = {
  tasks: table(Task, { primaryKey: 'id', indexes: { byTime: ['addedAt'], byTitle: ['title'] } }),
};

const command = commandOn(tables).forUser();

export const commands = {
  add: command(
    z.string().min(1),
    (tx, title, { at, idFor }) => {
      if (tx.tasks.count('byTitle', { prefix: [title] }) > 0) throw new Rejection('TitleTaken', 'the title is taken');
      tx.tasks.insert({ id: idFor('task'), title, addedAt: at });
    },
    { allow: true },
  ),
  remove: command(z.string(), (tx, id) => void tx.tasks.delete(id), { allow: true }),
};

const query = queryOn(tables);

export const newestTasks = query('tasks', { orderBy: { addedAt: 'desc' }, limit: 5 });
export const taskCount = query('tasks', { measures: { count: 'count' } });

/** The example has no login: every visitor is this user. */
export const guest = { id: 'guest' };
