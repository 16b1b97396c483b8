// Counts the processor's instructions for small transactions with Valgrind, and compares them with counts.json. The
// counts do not depend on the machine's load.
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { devNull } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { build, ROOT } from '../harness/launch.js';
import { count, table } from '../harness/markdown.js';
import { KINDS, type Kind } from './kinds.js';

interface Counts {
  /** Counts differ between releases of Node, and between kinds of processors. */
  readonly host: string;
  readonly instructions: Partial<Record<Kind, number>>;
}

const FILE = join(import.meta.dirname, 'counts.json');
const DRIVER = join(ROOT, 'bench/dist/bench/instructions/driver.js');
const HOST = `Node ${process.versions.node} on ${process.arch}`;

/** A count fails the comparison if it has grown by more than this share. */
const GROWTH_MAX = 0.05;

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    publish: { type: 'boolean', default: false },
    smoke: { type: 'boolean', default: false },
  },
});

/** V8 still compiles after 30,000 transactions, because a store begins to encode its history only after a while. */
const [WARM_UP, COUNTED] = values.smoke ? [1, 10] : [50_000, 20_000];

/** One compilation or collection more or less among the counted transactions would change a count by up to a half. */
const UNCOUNTED = ['v8::internal::Compiler::CompileOptimized*', 'v8::internal::Heap::CollectGarbage(*'];

/** The mean for one transaction. */
function instructionsOf(kind: Kind): number {
  const valgrind = ['--tool=callgrind', '--instr-atstart=no', `--callgrind-out-file=${devNull}`];
  valgrind.push(...UNCOUNTED.map((name) => `--toggle-collect=${name}`), '--collect-atstart=yes');
  // With these flags, V8 compiles and collects on the main thread, and does so at the same points in each run.
  const node = [process.execPath, '--predictable', '--hash-seed=1', '--random-seed=1'];
  // No full collection begins, whose marking would slow down each write to the heap.
  node.push('--initial-old-space-size=2048');
  const args = [...valgrind, ...node, DRIVER, kind, String(WARM_UP), String(COUNTED)];
  const { error, status, stderr } = spawnSync('valgrind', args, { encoding: 'utf8' });
  if (error !== undefined) throw new Error('This benchmark needs Valgrind.', { cause: error });
  const total = /I\s+refs:\s+([\d,]+)/.exec(stderr)?.[1];
  if (status !== 0 || total === undefined) throw new Error(`The transaction "${kind}" has failed:\n${stderr}`);
  return Math.round(Number(total.replaceAll(',', '')) / COUNTED);
}

const names = values.only?.split(',') ?? (values.smoke ? ['update'] : KINDS);
const kinds = KINDS.filter((kind) => names.includes(kind));
if (kinds.length < names.length) throw new Error(`--only takes a list of these: ${KINDS.join(', ')}`);

build();
const stored = JSON.parse(readFileSync(FILE, 'utf8')) as Counts;
const known = stored.host === HOST && !values.smoke ? stored.instructions : {};
const measured = kinds.map((kind) => {
  const now = instructionsOf(kind);
  return { kind, now, ratio: now / (known[kind] ?? NaN) };
});
const rows = measured.map(({ kind, now, ratio }) => [kind, count(now), Number.isNaN(ratio) ? '' : ratio.toFixed(3)]);
console.log(table(['transaction', 'instructions', 'times the stored count'], rows));
if (stored.host !== HOST) console.log(`The stored counts are those of ${stored.host}, so they were not compared.`);

if (values.publish && !values.smoke) {
  const instructions = { ...known, ...Object.fromEntries(measured.map(({ kind, now }) => [kind, now])) };
  writeFileSync(FILE, `${JSON.stringify({ host: HOST, instructions }, undefined, 2)}\n`);
} else if (measured.some(({ ratio }) => ratio > 1 + GROWTH_MAX)) {
  console.error('A count has grown by more than a twentieth. If that is intended, store it with --publish.');
  process.exitCode = 1;
}
