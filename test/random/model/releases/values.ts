// The model stores each value under the id of its field. These functions convert from and to the names of a release.
import type { Bound, Identity, Step } from './history.js';
import { migrate, type BatchFacts, type Data } from './migration.js';

/** A row or the data of an event. */
export interface Stored {
  readonly version: number;
  readonly values: Data;
}

/** Stands for an optional field that a release has defined, and has left out. */
export class LeftOut {
  constructor(readonly release: number) {}
}

/** A release cannot show a stored value. */
export class Misfit extends Error {}

export const idOf = ({ identity }: Bound) => identity.ids[0]!;

export function hasValue(values: Data, field: Bound): boolean {
  return values[idOf(field)] !== undefined && !(values[idOf(field)] instanceof LeftOut);
}

function valueOrDefault(values: Data, identity: Identity, version: number): unknown {
  const value = values[identity.ids[0]!];
  if (value !== undefined && !(value instanceof LeftOut)) return value;
  const first = identity.defaults.get(version);
  if (first === undefined) return undefined;
  return value instanceof LeftOut && value.release >= first.release ? undefined : first.value;
}

function fits({ definition }: Bound, value: unknown): boolean {
  const { kind, values } = definition;
  if (kind === 'text') return typeof value === 'string';
  if (kind === 'int') return Number.isInteger(value);
  if (kind === 'number') return typeof value === 'number';
  if (kind === 'enum') return values.includes(value as string);
  return typeof value === 'object' && Array.isArray(value) === (kind === 'list');
}

function showFields(parent: Bound, values: Data): Data {
  const shown: Data = {};
  for (const field of parent.fields) {
    const { name, kind, isOptional } = field.definition;
    // A release that requires the field gets the default even if a later one has left the field out.
    const value = valueOrDefault(isOptional || hasValue(values, field) ? values : {}, field.identity, field.version);
    // A default can be of another type if the name was dropped and used again.
    const isAbsent = value === undefined || (!hasValue(values, field) && !fits(field, value));
    if (isAbsent && isOptional) continue;
    if (!fits(field, value)) throw new Misfit(`${name} is ${JSON.stringify(value)}`);
    if (kind === 'list') shown[name] = (value as Data[]).map((item) => showFields(field, item));
    else shown[name] = kind === 'object' ? showFields(field, value as Data) : value;
  }
  return shown;
}

/** The first field of an item is its key. The test keeps keys unique. */
function sameItem(list: Bound, item: Data, old: readonly Data[]): Data | undefined {
  const key = list.fields[0]!;
  return old.find((values) => values[idOf(key)] === item[key.definition.name]);
}

/** The values after a release has written `data` over `old`. What it does not define stays. */
export function storeFields(parent: Bound, data: Data, old: Data = {}): Data {
  const values = { ...old };
  for (const field of parent.fields) {
    const { name, kind } = field.definition;
    const value = data[name];
    const before = old[idOf(field)] instanceof LeftOut ? undefined : old[idOf(field)];
    const storeItem = (item: Data) => storeFields(field, item, sameItem(field, item, (before ?? []) as Data[]));
    if (value === undefined) values[idOf(field)] = new LeftOut(field.release);
    else if (kind === 'list') values[idOf(field)] = (value as Data[]).map(storeItem);
    else values[idOf(field)] = kind === 'object' ? storeFields(field, value as Data, before as Data) : value;
  }
  return values;
}

/** Gives hidden fields the defaults of the version that the values are about to leave. */
function withDefaults(values: unknown, parent: Identity, version: number): unknown {
  if (Array.isArray(values)) return values.map((item) => withDefaults(item, parent, version));
  if (typeof values !== 'object') return values;
  const filled: Data = { ...values };
  for (const identity of parent.named.values()) {
    const value = valueOrDefault(values as Data, identity, version);
    if (value !== undefined) filled[identity.ids[0]!] = withDefaults(value, identity, version);
  }
  return filled;
}

function runStep({ migration, before, after }: Step, old: Data, batch?: BatchFacts): Data {
  const input = showFields(before, old);
  let output;
  try {
    output = migrate(migration, input, batch);
  } catch (error) {
    throw new Misfit(String(error));
  }
  const kept = withDefaults(old, before.identity, before.version) as Data;
  const source = before.fields.find(({ definition }) => definition.name === migration.source);
  if (source !== undefined) delete kept[idOf(source)];
  return storeFields(after, output, kept);
}

/** The values in the version that a release has of their table or event type. */
export function inVersionOf(owner: Bound, { version, values }: Stored, batch?: BatchFacts): Data {
  if (version > owner.version) throw new Misfit(`${owner.definition.name} has version ${version}`);
  const steps = owner.identity.steps.slice(version - 1, owner.version - 1);
  return steps.reduce((old, step) => runStep(step, old, batch), values);
}

export function showStored(owner: Bound, stored: Stored, batch?: BatchFacts): Data {
  return showFields(owner, inVersionOf(owner, stored, batch));
}

function hasHiddenValues(parent: Bound, values: Data): boolean {
  const defined = new Set(parent.fields.map(idOf));
  const hidden = [...parent.identity.named.values()].filter(({ ids }) => !defined.has(ids[0]!));
  if (hidden.some(({ ids, defaults }) => Object.hasOwn(values, ids[0]!) || defaults.size > 0)) return true;
  return parent.fields.some((field) => partsOf(field, values).some((part) => hasHiddenValues(field, part)));
}

/** The object, or the items, that a field has. */
function partsOf(field: Bound, values: Data): Data[] {
  const value = values[idOf(field)];
  return typeof value === 'object' && !(value instanceof LeftOut) ? [value as Data].flat() : [];
}

/** Whether an item without an `id` but with hidden values disappears, while another item appears. */
export function replacesItem(table: Bound, data: Data, old: Data): boolean {
  return table.fields.some((list) => {
    const key = list.fields[0];
    if (list.definition.kind !== 'list' || key === undefined || key.definition.name === 'id') return false;
    const before = partsOf(list, old);
    const kept = ((data[list.definition.name] ?? []) as Data[]).map((item) => sameItem(list, item, before));
    return kept.includes(undefined) && before.some((item) => !kept.includes(item) && hasHiddenValues(list, item));
  });
}
