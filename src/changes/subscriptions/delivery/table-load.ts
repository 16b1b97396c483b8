import type { AnyChange } from '../../../log/batch.js';
import type { HistoryStamp } from '../../../log/history/history-stamp.js';
import { platform } from '../../../platform/platform.js';
import type { PinnedView } from '../../../engine/views/view.js';
import { changeOf } from '../../../txn/writes/row-change.js';
import type { ProjectionParts } from '../../../projections/projections-feature.js';
import { tablesOutdatedBy } from '../positions/copy-validity.js';
import type { Selection } from '../selection.js';

const CHUNK_ROWS = 500;

/** Reads the current rows of tables in chunks, without blocking writes. The caller must close it. */
export class TableLoad {
  readonly id = platform.lineage();
  readonly offset: number;
  readonly at: number;
  readonly #parts: ProjectionParts;
  readonly #view: PinnedView;
  readonly #stamp: HistoryStamp;
  /** The tables that have not been fully read. */
  readonly #remaining: string[];
  readonly #stopListening: () => void;

  /** @throws `ProjectionStale` */
  constructor(parts: ProjectionParts, tables: readonly string[], label: string) {
    const { views, past, log, feed, retention } = parts;
    const checkTable = past.tableCheck?.();
    for (const table of tables) checkTable?.(table, log.head);
    this.offset = log.head;
    this.at = log.lastAt;
    this.#parts = parts;
    this.#view = views.open(label);
    this.#stamp = log.stamp();
    this.#remaining = [...tables];
    this.#stopListening = feed.add({
      deliver: (batch) => {
        if (tablesOutdatedBy(parts, batch).some((table) => this.#remaining.includes(table))) this.close();
      },
    });
    retention.onTrim.add(this.#limitPin);
  }

  /** True if an erasure, a rebuild, a restore or too many writes have invalidated the load. */
  get isInterrupted(): boolean {
    return !this.#view.isOpen || this.#stamp.wasRestored;
  }

  /** Yields the selected rows as inserts. If few rows match, it yields empty chunks so that the caller can pause. */
  *chunks(selection: Selection): Generator<readonly AnyChange[]> {
    for (; this.#remaining.length > 0; this.#remaining.shift()) {
      const name = this.#remaining[0]!;
      const table = this.#view.state.tables.get(name)!;
      let chunk: AnyChange[] = [];
      let scanned = 0;
      for (const row of this.#view.reader(name).scan()) {
        const insert = selection.ofSelectedRows(changeOf(table, undefined, row));
        if (insert !== undefined) chunk.push(insert);
        if (chunk.length === CHUNK_ROWS) {
          yield chunk;
          chunk = [];
        } else if (++scanned % CHUNK_ROWS === 0) yield [];
      }
      yield chunk;
    }
  }

  close(): void {
    this.#stopListening();
    this.#parts.retention.onTrim.delete(this.#limitPin);
    this.#view.close();
  }

  /** Aborts the load before its view pins `pinnedBytesMax`, which would make writes fail. */
  readonly #limitPin = (): void => {
    const { retention, settings } = this.#parts;
    if (retention.pinnedBytesFrom(this.offset) > settings.pinnedBytesMax / 2) this.close();
  };
}
