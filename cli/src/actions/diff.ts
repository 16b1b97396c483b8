import { equalPlain, erasesOf, ResultLimit, systemChangesLast } from 'memoir/internal';

import { changesOf, ChangeJson, changeText, keyId, type AnyChange } from '../output/changes.js';
import { EXIT, Failure } from '../failure.js';
import type { DataOptions } from '../data/locate.js';
import { Source } from '../data/source.js';
import { warnOfSkipped } from '../output/log-facts.js';
import { LineWriter, printable, type Terminal } from '../output/terminal.js';

interface Options extends DataOptions {
  readonly table?: string;
  readonly json?: boolean;
}

export async function runDiff(
  terminal: Terminal,
  data: string,
  first: string,
  second: string | undefined,
  options: Options,
): Promise<void> {
  const source = await Source.open(terminal, data, options);
  if (options.table !== undefined) source.table(options.table);
  const from = await source.offsetAt(first);
  const to = second === undefined ? source.summary.head : await source.offsetAt(second);
  const json = new ChangeJson(source.schema);
  const lines = new LineWriter(terminal);
  refuseMissing(source, Math.min(from, to), Math.max(from, to));
  const stale = await staleTables(terminal, source, options.table, [Math.min(from, to), Math.max(from, to)]);
  const isShown = (table: string): boolean => !stale.has(table) && table === (options.table ?? table);
  const changes = [
    ...(await recordedDifferences(terminal, source, options.table, from, to)),
    ...(await recomputedDifferences(source, source.recomputed.filter(isShown), from, to)),
  ];
  source.missingSteps.check(source.schema.tables.map(({ name }) => name).filter(isShown));
  const isForPerson = terminal.columns !== undefined && options.json !== true;
  for (const change of isForPerson ? systemChangesLast(changes) : changes) {
    if (!isShown(change.table)) continue;
    await lines.line(
      options.json === true ? JSON.stringify(json.change(change)) : printable(changeText(terminal, change)),
    );
  }
  await lines.end();
}

function refuseMissing({ summary: { floor, head }, stored }: Source, start: number, end: number): void {
  if (start < floor - 1 || end > head)
    throw new Failure(
      EXIT.usage,
      `${stored.label} has the states from ${floor - 1} to ${head}, not ${start} to ${end}`,
    );
}

/** The tables to leave out, since they are not up to date in one of the states. Fails if the user has named one. */
async function staleTables(
  terminal: Terminal,
  source: Source,
  named: string | undefined,
  offsets: readonly number[],
): Promise<ReadonlySet<string>> {
  const tables = named === undefined ? source.schema.tables.map(({ name }) => name) : [named];
  const refusals = await source.refusals(tables, offsets);
  for (const [table, error] of refusals) {
    if (named !== undefined) throw error;
    const { to = Infinity, projection } = source.gapAt(table, error.offset!) ?? {};
    const cause = to === Infinity ? error.message : `batch ${to + 1} has built the projection ${projection}`;
    warnOfSkipped(terminal, [{ message: `the table ${table}, since ${cause}` }]);
  }
  return new Set(refusals.keys());
}

async function recomputedDifferences(
  source: Source,
  tables: readonly string[],
  from: number,
  to: number,
): Promise<readonly AnyChange[]> {
  if (tables.length === 0) return [];
  return (await source.reading((store) => store.diff(from, to, { tables }), tables)) as readonly AnyChange[];
}

/** The net changes of the tables that are not recomputed, from one state to another, which may be older. */
async function recordedDifferences(
  terminal: Terminal,
  source: Source,
  named: string | undefined,
  from: number,
  to: number,
): Promise<readonly AnyChange[]> {
  const [start, end] = from <= to ? [from, to] : [to, from];
  const net = new Map<string, Pick<AnyChange, 'table' | 'key' | 'before' | 'after'>>();
  const limit = new ResultLimit('diff');
  if (start < end)
    for await (const batch of source.batches({ from: start + 1, tables: named === undefined ? undefined : [named] })) {
      if (batch.offset > end) break;
      if (erasesOf(batch) !== undefined)
        warnOfSkipped(terminal, [{ message: `what batch ${batch.offset} has erased, which both states lack` }]);
      const changes = changesOf(batch).filter(({ table }) => !source.recomputed.includes(table));
      for (const { table, key, before, after } of changes) {
        const id = `${table}\0${keyId(key)}`;
        net.set(id, { table, key, before: net.has(id) ? net.get(id)!.before : before, after });
      }
      limit.merge(changes, net);
    }
  return [...net.values()].flatMap(({ table, key, ...rows }) => {
    const [before, after] = from <= to ? [rows.before, rows.after] : [rows.after, rows.before];
    if (equalPlain(before, after)) return [];
    limit.add();
    return [
      { table, key, kind: before === undefined ? 'insert' : after === undefined ? 'delete' : 'update', before, after },
    ];
  });
}
