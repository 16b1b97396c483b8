import * as t from 'io-ts';
import { table } from 'memoir';

const Task = t.strict({ id: t.string, title: t.string, level: t.number });
const fields = { title: { aliases: ['name'] }, level: { default: 1 } };

export const tables = { tasks: table(Task, { primaryKey: 'id', aliases: ['jobs'], fields }) };

export const drop = ['tasks.secret'];

export const modulePath = import.meta.filename;
export const retired = ['tasks.note'];
