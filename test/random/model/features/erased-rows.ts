// What an erasure does to rows, in all states of the model.
import { rowsOf, withRow, type Model, type State } from '../harness/model.js';
import type { Erasure } from '../harness/part.js';

export function eraseRows(model: Model, { table, key, fields }: Erasure): void {
  if (fields !== undefined) {
    model.rewriteRows((row, name) => (name === table && row['id'] === key ? { ...row, ...fields } : row));
    if ('until' in fields) forgetExpiry(model);
    return;
  }
  const states = model.entries.flatMap(({ found, state }) => [found, state]);
  remove(model, states, table, key, [0, states.length - 1]);
  model.entries = model.entries.map((entry, i) => ({ ...entry, found: states[2 * i]!, state: states[2 * i + 1]! }));
}

/** A row without its time has never expired: its deletion counts as the work of the body, as it does for `undo`. */
function forgetExpiry(model: Model): void {
  const { entries } = model;
  model.entries = entries.slice(0, 1);
  for (const entry of entries.slice(1))
    model.append(entry.meta === undefined ? entry : { ...entry, found: model.begin(entry.at).found });
}

/** Removes a row from a range of states, with the rows that refer to it with `cascade` when they are last seen. */
function remove(model: Model, states: State[], table: string, key: string, [first, last]: [number, number]): void {
  for (let i = first; i <= last; i++) {
    states[i] = withRow(states[i]!, table, key, undefined);
    for (const link of model.links.filter(({ to }) => to === table))
      for (const child of rowsOf(states[i]!, link.table).filter((row) => row[link.field] === key)) {
        const id = child['id'] as string;
        const isMissingIn = (state: State | undefined): boolean => state?.[link.table]?.[id] === undefined;
        if (link.onDelete === 'setNull')
          states[i] = withRow(states[i]!, link.table, id, { ...child, [link.field]: null });
        if (link.onDelete === 'cascade' && isMissingIn(states[i + 1]))
          remove(model, states, link.table, id, [states.slice(0, i).findLastIndex(isMissingIn) + 1, i]);
      }
  }
}
