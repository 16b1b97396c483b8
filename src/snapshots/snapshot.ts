import { MemoirError, show } from '../platform/errors.js';
import { platform } from '../platform/platform.js';
import { INSPECT, sizesOf, summary } from '../engine/views/summary.js';
import type { ProjectionPast } from '../projections/past/projection-past.js';
import type { EncodingParts } from './encoding/encoding-feature.js';
import { encodeSnapshot, type SnapshotState } from '../log/format/snapshot-encoder.js';
import type { SnapshotLayout } from '../log/format/snapshot-layout.js';
import { inSlices, SLICE_MS, type Scheduler } from '../platform/scheduling/time-slices.js';
import type { PinnedView } from '../engine/views/view.js';
import { fittingLayout } from './fitting-layout.js';

/** Options of a snapshot's `toBytes` and `chunks`. */
export interface SnapshotOptions {
  /** The longest time, in ms, that the work may block the event loop; 8 by default. */
  readonly sliceMs?: number;
}

/**
 * The state of a store at one offset, ready to be encoded as bytes; returned by `store.snapshot()`. Creating it copies
 * nothing: it keeps a view open and reads it in time slices during encoding, while the store stays in use. A snapshot
 * can be encoded only once. Encoding it, or calling `close`, releases the view.
 *
 * It includes the newest batch. After a bulk load in one transaction, commit a small change first, or the snapshot has
 * the loaded rows twice.
 *
 * A snapshot has the rows, the sequences, the last position of each event stream, and the ids of recent transactions.
 * It has only the newest batch of the history, so it does not replace a backup.
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 *
 * const store = createStore({ tables: { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
 * store.transact((tx) => tx.tasks.insert({ id: 't1' }));
 * const snapshot = store.snapshot();
 * store.transact((tx) => tx.tasks.delete('t1'));
 * console.log(snapshot.offset, String.fromCharCode(...(await snapshot.toBytes()).subarray(0, 3))); // 1 Obj
 * ```
 */
export class Snapshot {
  readonly #layout: SnapshotLayout;
  readonly #state: SnapshotState & { readonly view: PinnedView };
  readonly #scheduler: Scheduler;
  /** The offset of the last batch in this state. */
  readonly offset: number;
  readonly lineage: string;
  #isUsed = false;

  constructor(layout: SnapshotLayout, state: SnapshotState & { readonly view: PinnedView }, scheduler: Scheduler) {
    this.#layout = layout;
    this.#state = state;
    this.#scheduler = scheduler;
    ({ offset: this.offset, lineage: this.lineage } = state.view);
  }

  /**
   * Encodes the snapshot as an Avro object container file, in chunks.
   * @throws `ViewClosed` if it was already encoded or closed; `RowInvalid` for a row that the codec cannot represent
   */
  async *chunks(options: SnapshotOptions = {}): AsyncGenerator<Uint8Array, void, undefined> {
    const sliceMs = sliceMsOf(options);
    if (this.#isUsed)
      throw new MemoirError('ViewClosed', 'the snapshot was already encoded or closed. Take another with snapshot()');
    this.#isUsed = true;
    try {
      yield* inSlices(this.#encode(), sliceMs, this.#scheduler);
    } finally {
      this.close();
    }
  }

  *#encode(): Generator<Uint8Array | undefined> {
    const layout = this.#layout.mayUseJson ? yield* fittingLayout(this.#layout, this.#state) : this.#layout;
    yield* encodeSnapshot(layout, this.#state);
  }

  /** Encodes the whole snapshot. Throws as `chunks` does. */
  async toBytes(options: SnapshotOptions = {}): Promise<Uint8Array> {
    const chunks: Uint8Array[] = [];
    for await (const chunk of this.chunks(options)) chunks.push(chunk);
    const bytes = new Uint8Array(chunks.reduce((sum, { length }) => sum + length, 0));
    for await (const _ of inSlices(concatenate(chunks, bytes), sliceMsOf(options), this.#scheduler));
    return bytes;
  }

  /** Closes the view. Encoding in progress fails with `ViewClosed`. */
  close(): void {
    this.#isUsed = true;
    this.#state.view.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** @internal */
  [INSPECT](): object {
    return summary(
      'Snapshot',
      () => ({ offset: this.offset }),
      () => {
        const { view } = this.#state;
        view.assertOpen();
        const { tables } = view.state;
        return sizesOf(tables.keys(), (name) => tables.get(name)!.rowCountAt(view.version));
      },
    );
  }
}

/** Copies one chunk per step, since copying all of them would take longer than a slice. */
function* concatenate(chunks: readonly Uint8Array[], into: Uint8Array): Generator<undefined> {
  let at = 0;
  for (const chunk of chunks) {
    into.set(chunk, at);
    at += chunk.length;
    yield undefined;
  }
}

/** @throws `OptionInvalid` */
export function sliceMsOf({ sliceMs = SLICE_MS }: SnapshotOptions): number {
  if (typeof sliceMs === 'number' && sliceMs > 0) return sliceMs;
  throw new MemoirError('OptionInvalid', `sliceMs must be a number above 0, got ${show(sliceMs)}`);
}

type SnapshotParts = EncodingParts & { readonly projectionPast: ProjectionPast };

/** Takes a snapshot of the head. It holds history until it is encoded or closed; `holders()` lists it by its label. */
export function takeSnapshot(parts: SnapshotParts, label: string, scheduler: Scheduler = platform): Snapshot {
  const captured = parts.metadata.capture();
  const content = { ...captured, sequences: parts.projectionPast.atHead.withMismatchesMarked(captured.sequences) };
  const layout = parts.snapshotLayout(content);
  const view = parts.views.open(label);
  return new Snapshot(layout, { view, at: parts.log.lastAt, ...content }, scheduler);
}
