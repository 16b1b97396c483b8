import { ByteWriter } from '../codecs/bytes/byte-writer.js';
import { ValueError } from '../codecs/bytes/value-error.js';
import { json } from '../codecs/json/json-codec.js';
import type { RowSchema } from '../codecs/schema/store-schema.js';
import { shapeToJson } from '../codecs/shapes/shape-json.js';
import type { SnapshotState } from '../log/format/snapshot-encoder.js';
import { SnapshotLayout } from '../log/format/snapshot-layout.js';
import type { PinnedView } from '../engine/views/view.js';
import { MemoirError } from '../platform/errors.js';

type State = SnapshotState & { readonly view: PinnedView };

const ROWS_PER_STEP = 64;

/**
 * The given layout, or the same in JSON if its codec cannot encode the state. The first chunk of a snapshot names the
 * codec, so this must be known before.
 */
export function* fittingLayout(layout: SnapshotLayout, state: State): Generator<undefined, SnapshotLayout> {
  const { codec, schema } = layout;
  if (codec === json || ![...schema.tables, ...(schema.events ?? [])].some(hasBigints)) return layout;
  try {
    yield* tryEncoding(layout, state);
    return layout;
  } catch (error) {
    // Also catch `RowInvalid`: the batch encoder wraps its errors, to name the table or the event.
    if (error instanceof ValueError || (error instanceof MemoirError && error.code === 'RowInvalid'))
      return new SnapshotLayout(json, schema);
    throw error;
  }
}

/** A bigint beyond 64 bits is the only valid value that Avro cannot encode. */
export function hasBigints({ row }: RowSchema): boolean {
  return shapeToJson(row).includes('"kind":"bigint"');
}

function* tryEncoding({ schema, coders, batches }: SnapshotLayout, state: State): Generator<undefined> {
  const to = new ByteWriter();
  let count = 0;
  for (const [i, table] of schema.tables.entries()) {
    if (!hasBigints(table)) continue;
    for (const row of state.unknown.rowsOf(table.name) ?? rowsBySlot(state.view, table.name)) {
      if (row !== undefined) coders[i]!.write(row, to);
      to.at = 0;
      if (++count % ROWS_PER_STEP === 0) yield;
    }
  }
  if (state.newest !== undefined) for (const _ of batches.writeInSteps(state.newest, to)) yield;
}

/** Yields the rows in slot order, which is faster than key order. Yields undefined for an empty slot. */
function* rowsBySlot(view: PinnedView, name: string): Generator {
  const table = view.state.tables.get(name)!;
  for (let slot = 0; slot < table.rows.length; slot++) {
    view.assertOpen();
    yield table.rowAt(slot, view.version);
  }
}
