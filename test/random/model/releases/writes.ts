// The moves that write rows and events.
import { expectMatch, matches, show } from '../harness/match.js';
import { attemptAsync } from '../harness/outcome.js';
import { drawData, editData, UNIQUE_TEXT } from './data.js';
import type { Dice } from './dice.js';
import type { Bound } from './history.js';
import type { Data } from './migration.js';
import { eventTypesOf, KEYS, STREAMS, tablesOf, type Emitted, type Write } from './model.js';
import { idOf, inVersionOf, replacesItem, storeFields } from './values.js';
import type { Process, World } from './world.js';
import type { Batch, Writer } from '../harness/store-types.js';

export const pickWriter = (world: World, dice: Dice) => dice.pick(world.writers, ({ release }) => release.number);

export function pickTable(root: Bound, dice: Dice): Bound | undefined {
  const tables = tablesOf(root).filter(({ definition }) => !definition.isFixed);
  return dice.pick(tables, ({ definition }) => definition.tag);
}

/** Appends a transaction that the store has acknowledged to the model. */
export function acknowledge(
  world: World,
  process: Process,
  committed: unknown,
  writes: Write[],
  events: Emitted[],
): void {
  const { offset, at, meta } = committed as Batch;
  world.adoptBatches(process, offset - 1);
  world.model.batches.push({ at, meta, writes, events });
  world.model.noteWriter(process.bound);
  expectMatch('the offset of a transaction', offset, world.model.head);
}

const unchangedIn = (row: Data, after: Data) =>
  Object.fromEntries(Object.entries(row).filter(([name, value]) => matches(value, after[name])));

/** The calls that turn a row into another one. */
function callsFor(how: string, key: string, before: Data | undefined, after: Data): [keyof Writer, ...unknown[]][] {
  if (before === undefined) return [['insert', after]];
  if (how === 'delete') return [['delete', key]];
  if (how === 'put') return [['put', after]];
  if (how === 'insert again')
    return [
      ['delete', key],
      ['insert', after],
    ];
  const changed = Object.keys({ ...before, ...after }).filter((name) => !matches(before[name], after[name]));
  // A patch cannot clear a field.
  if (how === 'update by function' || changed.some((name) => after[name] === undefined))
    return [['update', key, (row: Data) => ({ ...after, ...unchangedIn(row, after) })]];
  return [['update', key, Object.fromEntries(changed.map((name) => [name, after[name]]))]];
}

export async function writeRow(world: World, dice: Dice): Promise<void> {
  const process = pickWriter(world, dice);
  const table = process && pickTable(process.bound, dice);
  if (process === undefined || table === undefined) return;
  const { definition, version } = table;
  const key = dice.oneOf('key', ['k1', ...KEYS]);
  const before = world.model.row(table, key);
  const after = before ? editData(definition, before, dice) : { ...drawData(definition, dice), id: key };
  if (matches(before, after)) return;
  const how = before
    ? dice.oneOf('how', ['update', 'update', 'update by function', 'put', 'put', 'delete', 'insert again'])
    : '';
  const calls = callsFor(how, key, before, after);
  world.trace.push(`release ${process.release.number} writes ${definition.name}: ${show(calls)}`);
  const outcome = await attemptAsync(() =>
    process.store.transact((tx) =>
      calls.forEach(([call, ...args]) => tx[definition.name]![call](...(args as [never, never]))),
    ),
  );
  const old = how.startsWith('update') || how === 'put' ? inVersionOf(table, world.model.stored(table, key)!) : {};
  if (outcome.code === 'SchemaIncompatible' && replacesItem(table, after, old))
    return world.noteRefusal('a write is refused: it replaces an item');
  if (world.isRefused('a write', process, outcome)) return world.noteRefusal('a process stops: at a write');
  const row = how === 'delete' ? undefined : { version, values: storeFields(table, after, old) };
  acknowledge(world, process, outcome.value, [{ table: idOf(table), key, row }], []);
  world.effects.push(process.release === world.newest ? 'write a row' : 'write a row in an older release');
}

/** Draws an event that repeats texts of rows, so that erasures have something to find. */
export function drawEvent(world: World, process: Process, dice: Dice) {
  const types = eventTypesOf(process.bound);
  const type = dice.chance('is the newest', 35) ? types.at(-1) : dice.pick(types, ({ definition }) => definition.tag);
  if (type === undefined) return undefined;
  const rows = world.model.batches.flatMap(({ writes }) => writes.filter(({ key }) => key === 'k1'));
  const data = drawData(type.definition, dice, JSON.stringify(rows).match(UNIQUE_TEXT) ?? []);
  const stream = dice.oneOf('stream', STREAMS);
  const emitted = { type: idOf(type), stream, data: { version: type.version, values: storeFields(type, data) } };
  return { type: type.definition.name, data, stream, emitted };
}

export async function emit(world: World, dice: Dice): Promise<void> {
  const process = pickWriter(world, dice);
  const event = process && drawEvent(world, process, dice);
  if (process === undefined || event === undefined) return;
  const { type, data, stream, emitted } = event;
  const head = world.model.stream(stream).length;
  const isStale = head > 1 && dice.chance('is stale', 15);
  const expect = { stream, is: head === 0 ? 'absent' : head - Number(isStale) };
  world.trace.push(`release ${process.release.number} emits ${type} ${show(data)}, expecting ${show(expect)}`);
  const options = { expect, meta: { actor: `actor${dice.step}` } };
  const outcome = await attemptAsync(() =>
    process.store.transact((tx) => void tx.emit(type, data, { stream }), options),
  );
  if (isStale) {
    expectMatch('a stale `expect`', outcome.code, 'Conflict');
    world.effects.push('expect a stale position');
    return;
  }
  if (world.isRefused('an event', process, outcome)) return world.noteRefusal('a process stops: at an event');
  expectMatch('the position of a new event', (outcome.value as unknown as Batch).events[0]!.position, head + 1);
  acknowledge(world, process, outcome.value, [], [emitted]);
  world.effects.push('emit an event');
}
