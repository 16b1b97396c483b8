import { parseArgs } from 'node:util';

import avsc from 'avsc';
import * as t from 'io-ts';

import { avro } from 'memoir/avro';

import type { RowCoder } from '../../src/codecs/schema/byte-codec.js';
import { ByteReader } from '../../src/codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../src/codecs/bytes/byte-writer.js';
import { json } from '../../src/codecs/json/json-codec.js';
import { shapeOf } from '../../src/codecs/shapes/shape-from-codec.js';
import type { Shape } from '../../src/codecs/shapes/shape.js';
import { definitionOf } from '../../src/codecs/definitions/table.js';
import { print } from '../harness/figures.js';
import { build, run } from '../harness/launch.js';
import { digits, shownRatio, table } from '../harness/markdown.js';
import { median, ratioOf } from '../peers/statistics.js';
import { report } from './report.js';
import { rowOf, tasks } from './rows.js';

// Compares the codecs with avsc and a hand-written schema, which validates nothing and also writes into one buffer.

const { values } = parseArgs({
  options: { smoke: { type: 'boolean', default: false }, schemas: { type: 'boolean', default: false } },
});
const [rounds, repeats] = values.smoke ? [1, 1] : [9, 300];

/** Rows, their shape, and the equivalent for avsc. */
interface Case {
  readonly what: string;
  readonly rows: readonly object[];
  readonly shape: Shape;
  readonly fields: readonly object[];
  /** The rows for avsc, with null for missing fields. */
  readonly full: readonly object[];
}

const flat = Array.from({ length: 1000 }, (_, i) => rowOf(i));
const Partial = t.intersection([
  t.strict({ id: t.string, namespace: t.string, name: t.string, priority: t.number }),
  t.exact(t.partial({ owner: t.string, note: t.string, due: t.number })),
]);
const partial = flat.map(({ id, namespace, name, priority, owner, note }, i): t.TypeOf<typeof Partial> => ({
  id,
  namespace,
  name,
  priority,
  ...(i % 2 === 0 && { owner }),
  ...(i % 3 === 0 && { note }),
  ...(i % 5 === 0 && { due: i / 3 }),
}));
const texts = ['id', 'namespace', 'name'].map((name) => ({ name, type: 'string' }));

const cases: readonly Case[] = [
  {
    what: 'a strict codec of 7 fields',
    rows: flat,
    full: flat,
    shape: definitionOf('tasks', tasks).shape,
    fields: [
      ...texts,
      { name: 'status', type: { type: 'enum', name: 'Status', symbols: ['open', 'running', 'done'] } },
      { name: 'priority', type: 'double' },
      { name: 'owner', type: 'string' },
      { name: 'note', type: 'string' },
    ],
  },
  {
    what: '4 fields and 3 optional ones',
    rows: partial,
    shape: shapeOf(Partial),
    full: partial.map((row) => ({ owner: null, note: null, due: null, ...row })),
    fields: [
      ...texts,
      { name: 'priority', type: 'double' },
      ...['owner', 'note'].map((name) => ({ name, type: ['null', 'string'] })),
      { name: 'due', type: ['null', 'double'] },
    ],
  },
];

interface Way {
  readonly write: () => unknown;
  readonly read: () => unknown;
}

function avscCoder({ fields, full }: Case): Way {
  const type = avsc.Type.forSchema({ type: 'record', name: 'Task', fields } as unknown as avsc.Schema);
  const buffer = Buffer.alloc(1 << 20);
  const write = (): number => full.reduce((at, row) => type.encode(row, buffer, at), 0);
  write();
  return { write, read: () => full.reduce((at) => type.decode(buffer, at).offset, 0) };
}

function coderOf({ rows }: Case, coder: RowCoder): Way {
  const to = new ByteWriter(1 << 20);
  const write = (): void => {
    to.at = 0;
    for (const row of rows) coder.write(row, to);
  };
  write();
  const bytes = to.since(0);
  const read = (): void => {
    const from = new ByteReader(bytes);
    for (let i = 0; i < rows.length; i++) coder.read(from);
  };
  return { write, read };
}

const AVSC = 'avsc';
type Ways = Readonly<Record<string, Way>>;
const waysOf = (one: Case): Ways => ({
  [AVSC]: avscCoder(one),
  Avro: coderOf(one, avro.coder(one.shape, 'bench')),
  JSON: coderOf(one, json.coder(one.shape, 'bench')),
});

/** The nanoseconds per row in each round. Each round measures all codecs. */
function measured(ways: Ways, what: keyof Way): ReadonlyMap<string, readonly number[]> {
  const all = new Map<string, number[]>(Object.keys(ways).map((name) => [name, []]));
  for (let round = 0; round <= rounds; round++) {
    for (const [name, way] of Object.entries(ways)) {
      const begin = performance.now();
      for (let i = 0; i < repeats; i++) way[what]();
      // The first round is a warm-up.
      if (round > 0) all.get(name)!.push(((performance.now() - begin) * 1e6) / (repeats * flat.length));
    }
  }
  return all;
}

const linesOf = (ways: Ways, what: keyof Way) => {
  const all = measured(ways, what);
  return [...all].map(([name, ns]) => [
    `${what}, ${name}`,
    digits(median(ns)),
    name === AVSC ? '' : shownRatio(ratioOf(all.get(AVSC)!, ns)),
  ]);
};
for (const one of values.schemas ? [] : cases) {
  const ways = waysOf(one);
  const lines = [...linesOf(ways, 'write'), ...linesOf(ways, 'read')];
  console.log(`Rows of ${one.what}, ${flat.length} at a time, ${rounds} rounds, Node ${process.versions.node}.\n`);
  console.log(`${table(['', 'ns per row', `time relative to ${AVSC}`], lines)}\n`);
}
const [rows, times] = values.smoke ? [100, 1] : [50_000, 14];
build();
print(run('codecs', [{ part: 'schemas', rows, times, heap: 2048, rounds: 1 }], values.smoke), report);
