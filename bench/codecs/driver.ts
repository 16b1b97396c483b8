// A write with each Standard Schema library, beside a write with io-ts and the library's own validation.
import { type } from 'arktype';
import * as v from 'valibot';
import * as z from 'zod';

import { createStore, table, type StandardSchema } from 'memoir';

import { rotated, type Order } from '../harness/launch.js';
import { MODES, type Mode } from '../harness/mode.js';
import { rowOf, tasks } from './rows.js';

const STATES = ['open', 'running', 'done'] as const;
const fieldsOf = <S>(text: S, status: S, priority: S) => {
  return { id: text, namespace: text, name: text, status, priority, owner: text, note: text };
};

type Task = ReturnType<typeof rowOf>;

const schemas = {
  Zod: z.object(fieldsOf<z.ZodType>(z.string(), z.enum(STATES), z.number())),
  Valibot: v.object(fieldsOf<v.GenericSchema>(v.string(), v.picklist(STATES), v.number())),
  ArkType: type.raw(fieldsOf('string', "'open' | 'running' | 'done'", 'number')),
} as unknown as Readonly<Record<string, StandardSchema<Task>>>;

/** Inserts each row into a new store, in a transaction of its own. */
function writer(own: typeof tasks, rows: readonly Task[], mode: Mode): () => void {
  return () => {
    const store = createStore({ tables: { tasks: own }, mode });
    for (const row of rows) store.transact((tx) => tx.tasks.insert(row));
    store.read((db) => db.tasks.first());
  };
}

function validator({ '~standard': standard }: StandardSchema, rows: readonly Task[]): () => void {
  return () => {
    for (const row of rows)
      if (!('value' in standard.validate(row))) throw new Error(`${standard.vendor} refuses a row`);
  };
}

const order = JSON.parse(process.argv[2]!) as Order & { readonly times: number };
const all = Array.from({ length: order.rows }, (_, i) => rowOf(i));
const writers = (library: string, own: typeof tasks) =>
  MODES.map((mode) => [`${library}.${mode}`, writer(own, all, mode)] as const);
const cases = [
  ...writers('io-ts', tasks),
  ...Object.entries(schemas).flatMap(([library, schema]) => [
    ...writers(library, table(schema, { primaryKey: 'id' }) as typeof tasks),
    [`${library}.validation`, validator(schema, all)] as const,
  ]),
];
const series = Object.fromEntries(cases.map(([name]) => [name, [] as number[]]));
// The first round is a warm-up. The order rotates, so that no case always collects the garbage of the same other one.
for (let round = 0; round <= order.times; round++) {
  for (const [name, run] of rotated(cases, round + 1)) {
    const begin = performance.now();
    run();
    if (round > 0) series[name]!.push(((performance.now() - begin) * 1e6) / order.rows);
  }
}
console.log(JSON.stringify({ figures: {}, series }));
process.exit(0);
