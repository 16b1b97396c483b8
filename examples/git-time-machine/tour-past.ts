import { timeline } from 'memoir';
import { count, groupBy } from 'memoir/folds';

import { commitAt } from './questions.ts';
import { type History, tables } from './tables.ts';
import { dayOf, plain } from './terminal.ts';

const ROWS_MAX = 7;
const COLUMNS_MAX = 2;
const BAR_WIDTH = 18;

/** The number of files of each extension, after the transaction at `offset`. */
interface Sample {
  readonly offset: number;
  types: readonly { readonly extension: string; readonly n: number }[];
}

/** Defines a projection that the store has never run, and charts its rows through the whole history. */
export async function showPast(store: History): Promise<readonly string[]> {
  const { files } = tables;
  const types = groupBy({ name: 'types', of: { files }, by: 'extension', measures: { n: count() } });
  const points = timeline(store, (db) => [...db.types.scan()], { projections: [types], to: store.head });

  const samples = evenOffsets(store.head).map((offset): Sample => ({ offset, types: [] }));
  // A timeline emits only when the result changes, so a point holds for all later offsets until the next one.
  await points.forEach(({ offset, value }) => {
    for (const sample of samples) if (sample.offset >= offset) sample.types = value;
  });
  return [
    'This count of files by type is defined only now. memoir computes its past from the log.',
    "> types = groupBy({ name: 'types', of: { files }, by: 'extension', measures: { n: count() } })",
    `> timeline(store, (db) => [...db.types.scan()], { projections: [types], to: ${store.head} })`,
    ...chart(store, samples),
  ];
}

function evenOffsets(head: number): number[] {
  const length = Math.min(ROWS_MAX, head);
  return Array.from({ length }, (_, i) => Math.round(((i + 1) * head) / length));
}

/** A row for each sample, and a column of bars for each of today's most common extensions. */
function chart(store: History, samples: readonly Sample[]): string[] {
  const today = samples.at(-1)!.types;
  const common = today.toSorted((a, b) => b.n - a.n).slice(0, COLUMNS_MAX);
  if (common.length === 0) return ['  The newest commit has no files to chart.'];
  const columns = [
    ['after', ...samples.map(({ offset }) => `#${offset}`)],
    ['date', ...samples.map(({ offset }) => dayOf(store.read(commitAt(offset))!))],
    ...common.map(({ extension }) => barColumn(extension, samples)),
  ].map(padded);
  return columns[0]!.map((_, row) => `  ${columns.map((cells) => cells[row]).join('  ')}`.trimEnd());
}

/** A heading and its bars. Each column has its own scale. */
function barColumn(extension: string, samples: readonly Sample[]): string[] {
  const counts = samples.map(({ types }) => types.find((type) => type.extension === extension)?.n ?? 0);
  const most = Math.max(...counts);
  const bar = (files: number): string => '█'.repeat(Math.ceil((files / most) * BAR_WIDTH));
  return [
    extension === '' ? 'no extension' : `.${plain(extension)} files`,
    ...counts.map((files) => `${bar(files)} ${files.toLocaleString('en')}`.trimStart()),
  ];
}

function padded(cells: readonly string[]): string[] {
  const width = Math.max(...cells.map(({ length }) => length));
  return cells.map((cell) => cell.padEnd(width));
}
