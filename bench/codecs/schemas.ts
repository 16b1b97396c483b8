// A write with each Standard Schema library, beside a write with io-ts and the library's own validation.
import { type } from 'arktype';
import * as v from 'valibot';
import * as z from 'zod';

import { createStore, table, type StandardSchema } from 'memoir';

import { digits, table as markdownTable } from '../harness/markdown.js';
import { median, meets, ratioOf } from '../peers/statistics.js';
import { rowOf, tasks } from './rows.js';

/** The goal: the time of a write, relative to that of io-ts plus the library's validation. */
const GOAL = 1.2;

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
function writer(own: typeof tasks, rows: readonly Task[]): () => void {
  return () => {
    const store = createStore({ tables: { tasks: own }, mode: 'production' });
    for (const row of rows) store.transact((tx) => tx.tasks.insert(row));
  };
}

function validator({ '~standard': standard }: StandardSchema, rows: readonly Task[]): () => void {
  return () => {
    for (const row of rows)
      if (!('value' in standard.validate(row))) throw new Error(`${standard.vendor} refuses a row`);
  };
}

/** Measures, and returns a table in Markdown. */
export function compareSchemas(rounds: number, count: number): string {
  const rows = Array.from({ length: count }, (_, i) => rowOf(i));
  const timed = (run: () => void) => ({ run, ns: [] as number[] });
  const ioTs = timed(writer(tasks, rows));
  const libraries = Object.entries(schemas).map(([name, schema]) => ({
    name,
    write: timed(writer(table(schema, { primaryKey: 'id' }) as typeof tasks, rows)),
    validation: timed(validator(schema, rows)),
  }));
  const all = [ioTs, ...libraries.flatMap(({ write, validation }) => [write, validation])];
  // The first round is a warm-up. The order rotates, so that no case always collects the garbage of the same other one.
  for (let round = 0; round <= rounds; round++) {
    for (const i of all.keys()) {
      const { run, ns } = all[(i + round) % all.length]!;
      const begin = performance.now();
      run();
      if (round > 0) ns.push(((performance.now() - begin) * 1e6) / count);
    }
  }
  const lines = libraries.map(({ name, write, validation }) => {
    const sum = ioTs.ns.map((ns, round) => ns + validation.ns[round]!);
    const { ratio, low, high } = ratioOf(sum, write.ns);
    const verdict = `${GOAL}: ${meets(ratioOf(write.ns, sum), 1 / GOAL) ? 'met' : 'missed'}`;
    const relative = `${digits(ratio)} [${digits(low)}, ${digits(high)}]`;
    return [name, digits(median(write.ns)), digits(median(validation.ns)), relative, verdict];
  });
  const head = ['', 'write, ns', 'validation alone, ns', 'relative to io-ts plus validation', ''];
  const about = `${count} single inserts of 7 fields, ${rounds} rounds, Node ${process.versions.node}.`;
  return `${about}\n\n${markdownTable(head, [['io-ts', digits(median(ioTs.ns)), '', '', ''], ...lines])}\n`;
}
