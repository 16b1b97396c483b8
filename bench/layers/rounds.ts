import type { Figures } from '../harness/figures.js';
import { driverCommand, ROOT, rotated, type Sample } from '../harness/launch.js';
import { runInLockstep } from '../harness/lockstep.js';
import { count, digits, shownRatio, shownRounds, table } from '../harness/markdown.js';
import type { Measured } from '../harness/measure.js';
import type { WriterName } from './writers.js';
import { ratioOf } from '../peers/statistics.js';

const IN_FLIGHT = 256;
const PER_REQUEST = 40;

/** Each line compares an insert and an update with those of the first. */
const LINES: readonly (readonly [title: string, insert: WriterName | undefined, update: WriterName])[] = [
  ['in memory, in production mode', 'insert', 'update'],
  ['in the default mode', 'insert, default mode', 'update, default mode'],
  [`to a folder, synced, ${IN_FLIGHT} in flight`, 'insert, folder', 'update, folder'],
  [`as a served command, ${PER_REQUEST} a request, without a socket`, undefined, 'update, served'],
];

const WRITERS = LINES.flatMap(([, ...writers]) => writers.filter((writer) => writer !== undefined));

/** Measures a round of all writers, in lockstep. Throws if they end with different rows. */
export async function measureRound(smoke: boolean, round: number): Promise<readonly Sample[]> {
  const sizes = smoke ? { rows: 2000, turns: 1, writes: 200 } : { rows: 20_000, turns: 10, writes: 6000 };
  const common = { part: 'layers', ...sizes, inFlight: IN_FLIGHT, perRequest: PER_REQUEST, heap: 2048 };
  const orders = rotated(WRITERS, round).map((writer) => ({ ...common, writer }));
  const commands = orders.map((order) => driverCommand('layers', order));
  const results = (await runInLockstep(commands, ROOT)) as readonly Measured[];
  // One sum for all that insert, and one for all that update.
  if (new Set(results.map(({ figures }) => figures['sum'])).size !== 2)
    throw new Error('the same writes have led to different rows');
  return results.map((result, i): Sample => ({ ...result, order: orders[i]!, round }));
}

/** Returns the table of this benchmark as Markdown. */
export function report(figures: Figures): string {
  const rows = LINES.map(([title, insert, update]) => [
    title,
    ...cellsOf(figures, insert, 'insert'),
    ...cellsOf(figures, update, 'update'),
  ]);
  const first = figures.find('layers')!;
  return [
    `**Processor time of a transaction**; Zod, three secondary indexes, ${count(first.rows)} rows at first, ` +
      `${shownRounds(figures.rounds(first))}:`,
    table(['a transaction', 'insert, µs', 'relative', 'update, µs', 'relative'], rows),
  ].join('\n\n');
}

function cellsOf(figures: Figures, writer: WriterName | undefined, base: WriterName): readonly string[] {
  if (writer === undefined) return ['', ''];
  const [own, bare] = [writer, base].map((name) => figures.find('layers', { writer: name })!);
  const ratio = ratioOf(figures.byRound(bare!, 'microseconds'), figures.byRound(own!, 'microseconds'));
  return [digits(figures.median(own!, 'microseconds')), shownRatio(ratio)];
}
