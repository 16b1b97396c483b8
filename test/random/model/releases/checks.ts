// Compares what a process reads with the model.
import { readAt, timeline } from '../../../../src/entries/index.js';
import { expectMatch, matches, Mismatch } from '../harness/match.js';
import { attemptAsync } from '../harness/outcome.js';
import type { Dice } from './dice.js';
import type { Data } from './migration.js';
import { KEYS, STREAMS, tablesOf } from './model.js';
import { mirroredIn, mirrorOf } from './options.js';
import { drawQuery, pointsOf } from './past-queries.js';
import { idOf, Misfit } from './values.js';
import type { Process, World } from './world.js';
import type { Change } from '../harness/store-types.js';

/** A question, with the answers of the store and of the model. */
type Read = [subject: string, actual: () => unknown, expected: () => unknown];

/** A change that only touches hidden values may be shown or left out. */
function visible(changes: readonly Change[]) {
  const all = changes.map(({ table, key, before, after }) => ({ table, key, before, after }));
  return all.filter(({ before, after }) => !matches(before, after));
}

function stateAt({ model }: World, { store, bound }: Process, offset?: number): Read {
  const tables = tablesOf(bound);
  const actual = async () => {
    using view = await store.asOf(offset ?? store.head);
    return tables.map(({ definition: { name } }) => ({ [name]: Array.from(view[name]!.scan()) }));
  };
  const expected = () => tables.map((table) => ({ [table.definition.name]: model.rows(table, offset) }));
  return [offset === undefined ? 'the state' : 'a past state', actual, expected];
}

/** Asks a query at an offset, or from there on. */
function partRead(world: World, process: Process, dice: Dice): Read {
  const { store } = process;
  const query = drawQuery(world, process, dice);
  const to = world.model.head;
  const from = dice.below('offset', to);
  if (dice.chance('is one state', 75))
    return ['a part of a past state', () => readAt(store as never, from, query.run), () => query.expected(from)];
  const actual = async () => {
    const points: unknown[] = [];
    await timeline(store as never, query.run, { from, to }).forEach(({ offset, value }) =>
      points.push({ offset, value }),
    );
    return points;
  };
  return ['a timeline', actual, () => pointsOf(query, from, to)];
}

function streamOf({ model }: World, { store, bound }: Process, name: string): Read {
  const actual = async () => {
    const stream = store.stream(name);
    const events = await Array.fromAsync(stream.read(), ({ type, data, position }) => ({ type, data, position }));
    return { head: stream.head, events };
  };
  return ['a stream', actual, () => ({ head: model.stream(name).length, events: model.events(bound, name) })];
}

function changesAt({ model }: World, { bound }: Process, offset: number) {
  if (model.batches[offset - 1]!.meta['erases'] !== undefined) return [];
  const changes = model.batches[offset - 1]!.writes.flatMap(({ table: id, key }) => {
    const table = tablesOf(bound).find((one) => idOf(one) === id);
    if (table === undefined) return [];
    const [before, after] = [offset - 1, offset].map((at) => model.row(table, key, at));
    return { table: table.definition.name, key, before, after };
  });
  return visible(changes);
}

function batchesFrom(world: World, process: Process, from: number): Read {
  const { model } = world;
  const offsets = Array.from({ length: model.head - from + 1 }, (_, i) => from + i);
  const actual = async () => {
    const batches = [];
    for await (const batch of process.store.follow({ from, erasures: 'handled' })) {
      const own = batch.changes.filter(({ table }) => table !== 'mirror' && !table.startsWith('memoir.'));
      const events = batch.events.map(({ type, data, position }: Data) => ({ type, data, position }));
      // The batch of an erasure tells followers what to remove.
      batches.push({ offset: batch.offset, changes: batch.meta['erases'] ? [] : visible(own), events });
      if (batch.offset >= model.head) break;
    }
    return batches;
  };
  const expectedAt = (offset: number) => {
    const events = STREAMS.flatMap((stream) => model.events(process.bound, stream, offset));
    return { offset, changes: changesAt(world, process, offset), events };
  };
  return ['the batches', actual, () => offsets.map(expectedAt)];
}

function historyOf(world: World, process: Process, table: string, key: string): Read {
  const actual = async () => {
    const entries = await process.store.history(table, key);
    return visible(entries.filter(({ meta }) => !meta['erases']).map((entry) => ({ ...entry, table, key })));
  };
  const expected = () => {
    const all = world.model.batches.flatMap((_, i) => changesAt(world, process, i + 1));
    return all.filter((change) => change.table === table && change.key === key);
  };
  return ['the history of a row', actual, expected];
}

async function compare(world: World, process: Process, [subject, actual, expected]: Read): Promise<unknown> {
  const outcome = await attemptAsync(actual);
  if (world.isRefused(subject, process, outcome)) return world.noteRefusal(`a read is refused: ${subject}`);
  try {
    expectMatch(subject, outcome.value, expected());
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    world.trace.push(`release ${process.release.number} reads ${subject}`);
    if (!(error instanceof Misfit)) throw error;
    throw new Mismatch(`${subject} is shown although it does not fit`, `${error.message} ${JSON.stringify(outcome)}`);
  }
  return outcome.value;
}

async function checkMirror(world: World, process: Process): Promise<void> {
  const { mirror } = world.setup;
  const source = process.bound.fields.find(({ definition }) => definition === mirroredIn(process.release));
  if (mirror === 'none' || source === undefined) return;
  const parse = ({ id, json }: Data) => ({ id, row: json === '' ? undefined : JSON.parse(json as string) });
  const outcome = await attemptAsync(() => Array.from(process.store.now()['mirror']!.scan(), parse));
  if (outcome.code === 'ProjectionStale' && process.hasOverlapped) return;
  if (world.isRefused('the projection', process, outcome)) return;
  const expected = world.model.rows(source).map((row) => parse(mirrorOf(mirror, process.release, row)));
  expectMatch('the projection', outcome.value, expected);
}

/** Checks the present, and returns the answers. */
export async function checkPresent(world: World, process: Process): Promise<unknown[]> {
  const state = await compare(world, process, stateAt(world, process));
  await checkMirror(world, process);
  return [state];
}

/** Checks the streams and a sample of the past, and returns the answers. */
export async function checkPast(world: World, process: Process, dice: Dice): Promise<unknown[]> {
  const { head } = world.model;
  if (head === 0) return [];
  const table = dice.pick(tablesOf(process.bound), ({ definition }) => definition.tag)!;
  const reads = [
    ...STREAMS.map((name) => streamOf(world, process, name)),
    batchesFrom(world, process, dice.chance('all batches', 70) ? 1 : 1 + dice.below('from', head)),
    partRead(world, process, dice.for('part')),
    stateAt(world, process, 1 + dice.below('offset', head)),
    stateAt(world, process, head - 1),
    historyOf(world, process, table.definition.name, dice.oneOf('key', KEYS)),
  ];
  const answers = [];
  for (const read of reads) answers.push(await compare(world, process, read));
  return answers;
}
