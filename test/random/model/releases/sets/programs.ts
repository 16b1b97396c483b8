// The releases of a set of stores. Beside their definitions, they have upgrades and an effect.
import { effects, upgrade } from '../../../../../src/entries/index.js';
import type { Db, Event, Store, Tx } from '../../harness/store-types.js';
import { changes } from '../changes.js';
import {
  define,
  describe,
  dropListOf,
  firstRelease,
  keyField,
  retiredListOf,
  type Definition,
  type Release,
} from '../definitions.js';
import type { Planned } from '../deployments.js';
import type { Dice } from '../dice.js';
import { Draft } from '../draft.js';
import type { Data } from '../migration.js';
import { KEYS } from '../model.js';
import { optionsOf } from '../options.js';

/** Copies the rows of a table to `archive`, as the release before its own has shown them, and deletes one of them. */
export interface Archiving {
  readonly name: string;
  /** The number of the release that has introduced it. */
  readonly since: number;
  readonly source: Definition;
  readonly deletes: string;
  readonly hasPortions: boolean;
}

export interface Program extends Release {
  readonly upgrades: readonly Archiving[];
  /** The tags of the event types that its effect handles. */
  readonly handled: readonly string[];
}

export const ownersIn = ({ root }: Release, kind: 'table' | 'event') => root.fields.filter((one) => one.kind === kind);
export const pickOwner = (owners: readonly Definition[], dice: Dice) => dice.pick(owners, ({ tag }) => tag);
const presentOf = ({ root }: Release, { tag }: Definition) => root.fields.find((one) => one.tag === tag);

export function firstProgram(): Program {
  const { number, root } = firstRelease();
  root.fields.push(define('archive', 'table', { isFixed: true, fields: [keyField(), define('json', 'text')] }));
  return { number, root, upgrades: [], handled: [] };
}

/** Returns undefined if there is nothing that it can change. */
type CodeChange = (next: Program, previous: Program, dice: Dice) => Program | undefined;

export const codeChanges: Record<string, CodeChange> = {
  'add an upgrade'(next, previous, dice) {
    const tables = ownersIn(previous, 'table').filter(({ name }) => name !== 'anchor');
    const source = pickOwner(tables, dice)!;
    const how = { deletes: dice.oneOf('key', KEYS), hasPortions: dice.chance('has portions', 30) };
    return { ...next, upgrades: [...next.upgrades, { name: `u${dice.step}`, since: next.number, source, ...how }] };
  },
  'remove an upgrade'(next, previous) {
    const [oldest] = previous.upgrades;
    return oldest && { ...next, upgrades: next.upgrades.filter((one) => one !== oldest) };
  },
  'handle an event type'(next, _, dice) {
    const others = ownersIn(next, 'event').filter(({ tag }) => !next.handled.includes(tag));
    const type = pickOwner(others, dice);
    return type && { ...next, handled: [...next.handled, type.tag] };
  },
};

/** The release after `previous`, and the changes that it has made. */
export function nextProgram(previous: Program, planned: readonly Planned[]) {
  const draft = new Draft(previous.root);
  const made: string[] = [];
  for (const { name, dice } of planned) {
    const changed = changes[name]?.(draft, dice);
    if (changed === undefined) continue;
    draft.mark(changed);
    made.push(name);
  }
  const release = { number: previous.number + 1, root: draft.root };
  // An upgrade goes with the table that it writes.
  const upgrades = previous.upgrades.filter(({ source }) => presentOf(release, source) !== undefined);
  let program: Program = { ...previous, ...release, upgrades };
  for (const { name, dice } of planned) {
    const changed = codeChanges[name]?.(program, previous, dice);
    if (changed === undefined) continue;
    program = changed;
    made.push(name);
  }
  return { program, made };
}

const handledIn = (program: Program) => ownersIn(program, 'event').filter(({ tag }) => program.handled.includes(tag));

/** True if the program has removed all event types that its effect has handled. */
const endsEffect = (program: Program) => program.handled.length > 0 && handledIn(program).length === 0;

/** Equal for programs that count as one release. */
export function linesOf(program: Program): string[] {
  const upgrades = program.upgrades.map(({ name, source }) => `${name} of ${source.name}`);
  const handlers = endsEffect(program) ? ['dropped'] : handledIn(program).map(({ name }) => name);
  const lists = Object.entries({ drop: dropListOf(program.root), upgrades, handlers: handlers.toSorted() });
  return [...program.root.fields.map(describe).toSorted(), ...lists.map(([name, all]) => `${name} [${all.join()}]`)];
}

/** The definitions of a report or a script that needs only some tables. */
export function partOf(program: Program, dice: Dice): Program {
  const part = ownersIn(program, 'table').filter((one) => one.isFixed || dice.chance(one.tag, 50));
  const others = [...program.root.fields.map(({ name }) => name), ...retiredListOf(program)];
  return { number: program.number, root: define('', 'root', { fields: part }), others, upgrades: [], handled: [] };
}

/** A release that no tenant with data can open. */
export function withRequiredField(program: Program): Program {
  const root = structuredClone(program.root);
  root.fields.find(({ name }) => name === 'anchor')!.fields.push(define('missing', 'text', { isOptional: false }));
  return { ...program, root };
}

function upgradeOf({ name, source, deletes, hasPortions }: Archiving, program: Program, to: Data): unknown {
  const before = optionsOf({ number: 0, root: define('', 'root', { fields: [source] }) });
  const target = presentOf(program, source)?.name;
  function run(old: Db, tx: Tx, portion: readonly Data[]): void {
    for (const row of hasPortions ? portion : old[source.name]!.scan()) {
      const json = JSON.stringify(row, (_, value: unknown) => sortFields(value));
      tx['archive']!.put({ id: `${name} ${row['id'] as string}`, json });
      if (row['id'] === deletes && target !== undefined) tx[target]!.delete(deletes);
    }
  }
  const portions = hasPortions && { portions: { of: source.name, rows: 2 } };
  return upgrade({ name, from: before.tables, migrate: before.migrate, to, run, ...portions } as never);
}

function sortFields(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => a.localeCompare(b)));
}

function definitionsOf(program: Program) {
  const options = optionsOf(program);
  return { ...options, upgrades: program.upgrades.map((one) => upgradeOf(one, program, options.tables)) };
}

const definitions = new WeakMap<Program, ReturnType<typeof definitionsOf>>();

export function programOptions(program: Program, deliver: (event: Event, context: { store?: string }) => void) {
  const options = definitions.getOrInsertComputed(program, () => definitionsOf(program));
  const handlers = handledIn(program).map(({ name }) => [name, deliver]);
  const effect = { name: 'mails', events: options.events, on: Object.fromEntries(handlers) };
  if (handlers.length > 0) return { ...options, effects: [effects(effect as never)] };
  return { ...options, effects: [], drop: [...options.drop, ...(endsEffect(program) ? ['deliveries:mails'] : [])] };
}

export async function finishDeliveries(store: Store, program: Program): Promise<void> {
  if (handledIn(program).length > 0) await store.effects.idle();
}
