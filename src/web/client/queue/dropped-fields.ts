// In a row, `undefined` removes a field. In a command's input, it counts as missing, and programs rely on that
// (src/web/client/README.md#queued-commands). So the client dry-runs the handler with and without the
// undefined properties, and warns if the writes differ.

import { equalPlain, getOwn, isPlainObject, type Warn } from '../../../core/facade.js';
import { NeedsServer } from '../local/local-transaction.js';
import type { ClientReplica } from '../local/replica.js';
import type { QueuedCommand } from './command-queue.js';
import { valueAt, withValue, type Path } from './input-defaults.js';
import type { ClientCommands } from './client-commands.js';
import { readWire } from '../../protocol/wire-values.js';

type Method = (...args: readonly unknown[]) => unknown;

/** Dry-run substitutes for values that only the server can generate. The id is unlikely to match any row. */
const STAND_INS: Readonly<Record<string, Method>> = { nextId: () => 2 ** 31 - 1, random: () => 0.5 };

/** Call before a new command is shown. @param input as the caller has passed it */
export function warnOfDroppedFields(
  command: QueuedCommand,
  input: unknown,
  commands: ClientCommands,
  replica: ClientReplica,
  warn: Warn,
): void {
  const given = undefinedPaths(commands.outputOf(command.name, input));
  if (given.length === 0) return;
  const received = new Set(undefinedPaths(commands.withKeys(command.name, readWire(command.input))).map(String));
  const paths = given.filter((path) => !received.has(String(path)));
  if (paths.length === 0) return;
  const withPaths = (read: unknown): unknown =>
    paths.reduce((some, path) => withValue(some, path, valueAt(some, path)), read);
  const sent = tryOut(command, replica, (read) => read);
  const meant = tryOut(command, replica, withPaths);
  if (!sent.needsServer && equalPlain(sent.writes, meant.writes)) return;
  warn('UndefinedDropped', { path: `commands.${command.name}` }, () => {
    const fields = paths.map((path) => path.join('.')).join(', ');
    return (
      `the command ${command.name} gets its input without ${fields}: undefined counts as missing, so it removes no ` +
      'field. To remove one, send null, and let the handler (not the schema) clear the field. To keep it, leave the ' +
      'property out'
    );
  });
}

function undefinedPaths(input: unknown): readonly Path[] {
  if (!(Array.isArray(input) || isPlainObject(input))) return [];
  return Object.entries(input).flatMap(([name, value]) =>
    value === undefined ? [[name]] : undefinedPaths(value).map((path) => [name, ...path]),
  );
}

/** Dry-runs a handler, and records its writes. Comparing the resulting rows instead would miss hidden fields. */
function tryOut(command: QueuedCommand, replica: ClientReplica, adapt: (input: unknown) => unknown) {
  const writes: unknown[] = [];
  const get = (tx: object, name: string | symbol): unknown => {
    if (typeof name !== 'string') return Reflect.get(tx, name);
    const member: unknown = getOwn(STAND_INS, name) ?? Reflect.get(tx, name);
    return typeof member === 'object' ? recording(member!, writes) : member;
  };
  const failure = replica.tryOut(command, (tx) => new Proxy(tx, { get }), adapt);
  return { writes, needsServer: failure instanceof NeedsServer };
}

/** Wraps a table to record its writes. Undefined properties are recorded only for patches. */
function recording(table: object, writes: unknown[]): object {
  const noteRow = (row: unknown): unknown => {
    writes.push(defined(row));
    return row;
  };
  const notePatch = (patch: unknown): unknown => {
    writes.push(Object.keys(patch ?? {}).sort());
    return noteRow(patch);
  };
  const get = (_: object, name: string | symbol): unknown => {
    const member = Reflect.get(table, name) as Method;
    if (name === 'insert' || name === 'put') return (row: unknown) => member(noteRow(row));
    if (name !== 'update') return member;
    return (key: unknown, change: unknown) =>
      member(key, typeof change === 'function' ? (row: unknown) => notePatch(change(row)) : notePatch(change));
  };
  return new Proxy(table, { get });
}

/** A copy without the properties that are undefined, as a store keeps it. */
function defined(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(defined);
  if (!isPlainObject(value)) return value;
  const entries = Object.entries(value).filter(([, item]) => item !== undefined);
  return Object.fromEntries(entries.map(([name, item]) => [name, defined(item)]));
}
