import { erasesOf, sizeOf, type AnyBatch, type Steps, type Tables, type View } from '../../../core/facade.js';
import { compileTest, retried, Run, type RunMeter } from '../../../query/facade.js';
import { internalsOf, PAST } from '../../../store/facade.js';
import { toWire } from '../../protocol/wire-values.js';
import { PastRights, visibleChange } from '../access/past-rights.js';
import type { Row } from '../access/policy.js';
import { Rights } from '../access/rights.js';
import { StreamBoundary } from '../access/stream-boundary.js';
import type { Versions } from '../access/table-timeline.js';
import type { RequestContext } from '../request-context.js';
import type { Charge } from '../resources/memory-account.js';
import type { Output } from '../resources/output.js';
import type { BatchWriter } from './follow-log.js';
import { untimedMeter } from './log-reads.js';
import type { ReadParts } from './read-parts.js';
import type { StreamFormat } from './stream-formats.js';
import { visibleMeta } from './visible-meta.js';

/** What a stream has been asked for. */
export interface Selected {
  /** The names of tables, or of event types. */
  readonly names: ReadonlySet<string>;
  /** False if the request names none, and so asks for all that the user may read. */
  readonly isFiltered: boolean;
  readonly lineage: string;
  /** The last batch that the client already has. */
  readonly start: number;
  readonly format: StreamFormat;
  readonly metaNames: readonly string[];
}

interface ErasedRow {
  readonly table: string;
  readonly key: readonly unknown[];
  readonly kind: 'update' | 'delete';
}

/** Writes the events that a user may see. */
export function eventWriter(
  { policy, scheduler }: ReadParts,
  { user }: RequestContext,
  selected: Selected,
): BatchWriter {
  return {
    *write(batch, output, present) {
      const message = new BatchMessage(output, selected, batch, 'events');
      for (const event of batch.events) {
        if (scheduler.isDue()) yield;
        const { type, data, stream, position } = event;
        if (selected.names.has(type) && policy.mayRead(user, event, present))
          message.add({ type, data, stream, position });
      }
      message.end();
    },
  };
}

/** Writes the changes that a user may see, and marks erasures. */
export class ChangeWriter implements BatchWriter {
  readonly #parts: ReadParts;
  readonly #context: RequestContext;
  readonly #selected: Selected;
  readonly #rights: Rights;
  readonly #past: PastRights;
  readonly #boundary: StreamBoundary;
  /** The rows of the erasures that the stream has noted and not yet passed, by offset. */
  readonly #erased = new Map<number, { readonly rows: readonly ErasedRow[]; readonly charge: Charge }>();

  /** @throws `ProblemError` if the past of a named table or of all is denied, or a rule cannot read a projection */
  constructor(parts: ReadParts, context: RequestContext, selected: Selected) {
    const rights = new Rights(parts.policy, context.user);
    const names = new Set([...selected.names].filter((table) => rights.hasPast(table)));
    if (selected.isFiltered || names.size === 0) rights.checkPast([...selected.names], 'table');
    this.#boundary = new StreamBoundary(parts.reader, rights, names, selected.start);
    parts.store.read((present) => rights.checkProjections(names, present));
    this.#parts = parts;
    this.#context = context;
    this.#selected = { ...selected, names };
    this.#rights = rights;
    this.#past = new PastRights(parts, context, rights);
  }

  beginGroup(present: View<Tables>, meter: RunMeter): void {
    this.#past.judgeBy(present, meter);
    const past = internalsOf(this.#parts.store)[PAST]?.();
    for (const table of this.#selected.names) past?.checkChanges(table);
  }

  endGroup(last: number): void {
    this.#past.advance(last);
    for (const [offset, { charge }] of this.#erased) {
      if (offset > last) break;
      charge.release();
      this.#erased.delete(offset);
    }
  }

  *write(batch: AnyBatch, output: Output): Steps<void> {
    const { offset } = batch;
    this.#boundary.check(offset);
    const erased = erasesOf(batch) && (this.#erased.get(offset)?.rows ?? []);
    const message = new BatchMessage(output, this.#selected, batch, 'changes', erased);
    const deletedFrom = new Set<string>();
    for (const { table, kind } of batch.changes) if (kind === 'delete') deletedFrom.add(table);
    for (const change of batch.changes) {
      if (this.#parts.scheduler.isDue()) yield;
      const { table } = change;
      if (!this.#selected.names.has(table)) continue;
      const visible = yield* this.#past.changeOf(table, change, offset);
      const isSent =
        visible !== undefined ||
        (yield* this.#past.hasLeft(table, change, offset)) ||
        (yield* this.#past.hasLeftByCascade(table, change, offset, deletedFrom));
      if (isSent) message.add({ table, key: this.#keyOf(table, change), ...(visible ?? { kind: 'delete' }) });
    }
    message.end();
  }

  /** Records the keys of erased rows during the commit, while the batch and the state before it still have them. */
  async noteErasure(batch: AnyBatch): Promise<void> {
    const { states } = this.#parts.reader;
    const before = states.viewAt(batch.offset - 1);
    if (before === undefined) return;
    const pin = states.pin(before.offset);
    await this.#context.run(this.#findErased(batch, before)).finally(() => pin.release());
  }

  *#findErased({ offset, changes }: AnyBatch, state: View<Tables>): Steps<void> {
    using runCharge = this.#context.charge();
    const run = new Run(state, untimedMeter(this.#parts, runCharge));
    const tests = new Map<string, ReturnType<typeof compileTest>>();
    const rows: ErasedRow[] = [];
    const charge = this.#context.charge();
    for (const change of changes) {
      if (run.meter.isDue()) yield;
      const { table, before, after } = change;
      if (before === undefined || !this.#selected.names.has(table)) continue;
      const { where, hidden } = this.#rights.of(table);
      const test = tests.get(table) ?? compileTest(where);
      tests.set(table, test);
      if (!(yield* retried(() => test(before, run))) || visibleChange(hidden, change) === undefined) continue;
      rows.push({
        table,
        key: this.#keyOf(table, change),
        kind: after === undefined ? 'delete' : 'update',
      });
      charge.add(sizeOf(rows.at(-1)));
    }
    this.#erased.set(offset, { rows, charge });
  }

  #keyOf(table: string, { before, after }: Versions): unknown[] {
    return this.#rights.keyOf(table, (after ?? before) as Row);
  }
}

/** Writes the message of a batch item by item. Without items, it is written only for an erasure. */
class BatchMessage {
  /** What follows the list of items; undefined until the message has begun. */
  #tail: string | undefined;

  constructor(
    readonly output: Output,
    readonly selected: Selected,
    readonly batch: AnyBatch,
    readonly listName: 'changes' | 'events',
    readonly erased?: readonly ErasedRow[],
  ) {}

  add(item: object): void {
    if (this.#tail === undefined) this.#begin(true);
    else this.output.write(',');
    this.output.write(JSON.stringify(toWire(item)));
  }

  end(): void {
    if (this.#tail === undefined && this.erased !== undefined) this.#begin(this.erased.length > 0);
    if (this.#tail !== undefined) this.output.write(this.#tail);
  }

  #begin(showsMeta: boolean): void {
    const { lineage, format, metaNames } = this.selected;
    const { offset, at } = this.batch;
    const meta = showsMeta ? visibleMeta(this.batch.meta, metaNames) : undefined;
    const message = {
      type: 'batch',
      position: { lineage, offset },
      at,
      meta,
      erased: this.erased,
      [this.listName]: [],
    };
    const text = format.write(message);
    const listEnd = text.lastIndexOf(']');
    this.output.write(text.slice(0, listEnd));
    this.#tail = text.slice(listEnd);
  }
}
