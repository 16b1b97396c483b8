import { parseArgs } from 'node:util';

import { print } from '../harness/figures.js';
import { build, run, type Job } from '../harness/launch.js';
import { heapFor, memoryJobs } from './jobs.js';
import { report } from './report.js';

const USAGE = `npm run bench -- scale [options]
  --rows 10000,100000,1000000,10000000   table sizes for timed operations
  --rounds 5           rounds per size; sizes from 3,000,000 run once
  --load 10000000      rows to load, in one transaction and with 100 per transaction
  --changes 1000000    size of the transaction that is rolled back, and rows for the memory measurement
  --only a,b           some of operations, load, abort, memory
  --smoke              small sizes: only checks that everything runs`;

interface Options {
  readonly sizes: readonly number[];
  readonly rounds: number;
  readonly load: number;
  readonly changes: number;
  readonly only: readonly string[];
}

const PARTS = ['operations', 'load', 'abort', 'memory'];

function jobs({ sizes, rounds, load, changes, only }: Options): readonly Job[] {
  const roundsFor = (rows: number) => (rows >= 3_000_000 ? 1 : rounds);
  const parts: Readonly<Record<string, () => readonly Job[]>> = {
    operations: () => sizes.map((rows) => ({ part: 'operations', rows, heap: heapFor(rows), rounds: roundsFor(rows) })),
    load: () =>
      [load, 100].map((size) => ({ part: 'load', rows: load, size, heap: heapFor(load), rounds: roundsFor(load) })),
    abort: () => [{ part: 'abort', rows: changes, heap: heapFor(4 * changes), rounds: Math.min(3, rounds) }],
    memory: () => memoryJobs(changes),
  };
  return PARTS.filter((part) => only.includes(part)).flatMap((part) => parts[part]!());
}

const text = { type: 'string' } as const;
const { values } = parseArgs({
  options: {
    rows: text,
    rounds: text,
    load: text,
    changes: text,
    only: text,
    smoke: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
if (values.help) {
  console.log(USAGE);
} else {
  const { smoke } = values;
  const sizes = (values.rows ?? (smoke ? '1000,2000' : '10000,100000,1000000,10000000')).split(',').map(Number);
  const options: Options = {
    sizes,
    rounds: Number(values.rounds ?? (smoke ? 1 : 5)),
    load: Number(values.load ?? (smoke ? 2000 : 10_000_000)),
    changes: Number(values.changes ?? (smoke ? 2000 : 1_000_000)),
    only: values.only?.split(',') ?? PARTS,
  };
  build();
  print(run('scale', jobs(options), smoke), report);
}
