import { COMMAND_IDS, isPlainObject, OUTCOMES, SESSIONS } from '../../../core/facade.js';
import { RECORD_DIGEST, type Digests } from '../../../store/facade.js';
import { OLD_RULES, type MachineOptions } from '../../plan-machine.js';

type Fields = Readonly<Record<string, unknown>>;

/** Options that a release can change without a new store. The last two act only on changed definitions. */
const WITHOUT_DATA = ['commands', 'record', 'drop', 'skipBackfill'];

/** The members of these options are definitions, which are compared by identity. */
const DEFINITIONS = ['tables', 'events', 'projections', 'effects'];

/** Excluded from the identity comparison, since each call of `sessionTables` creates new objects for them. */
const SESSION_TABLES: readonly string[] = [SESSIONS, OUTCOMES, COMMAND_IDS];

/** True if two releases would build the same store. Functions cannot be compared, so they must be identical. */
export function hasSameStore(one: MachineOptions, other: MachineOptions): boolean {
  if (one[OLD_RULES] !== other[OLD_RULES]) return false;
  const names = Object.keys({ ...one, ...other }).filter((name) => !WITHOUT_DATA.includes(name));
  const option = (options: object, name: string): unknown => (options as Fields)[name];
  return names.every((name) =>
    isSame(option(one, name), option(other, name), DEFINITIONS.includes(name) ? 1 : Infinity),
  );
}

/** Compares the order of keys too, because the order of tables and projections determines the order of changes. */
function isSame(one: unknown, other: unknown, depth: number): boolean {
  if (Object.is(one, other)) return true;
  if (depth === 0 || !hasMembers(one) || !hasMembers(other)) return false;
  const names = Object.keys(one);
  if (JSON.stringify(names) !== JSON.stringify(Object.keys(other))) return false;
  return names.every(
    (name) => (depth === 1 && SESSION_TABLES.includes(name)) || isSame(one[name], other[name], depth - 1),
  );
}

function hasMembers(value: unknown): value is Fields {
  return Array.isArray(value) || isPlainObject(value);
}

/** True if the recorded definitions of two releases differ only in commands, their recording, and subscriptions. */
export function hasSameStoreDigests(one: Digests, other: Digests): boolean {
  return Object.keys({ ...one, ...other }).every(
    (name) => one[name] === other[name] || name === RECORD_DIGEST || /^(?:command|recording|subscription)\./.test(name),
  );
}
