// Makes the mirrored tables equal to the store, whatever they contain, except for the kept events. The store's rows and
// events stream into temporary tables, and the database finds the differences. So memory does not grow with the data.
//
// A mirror does this on its first run, after a schema change, an erasure or a restore, and when unread batches have
// been deleted. Dropping and refilling the mirrored tables would be simpler, but would lose the user's SQL views,
// indexes and grants.

import { platform, type Position } from '../../core/facade.js';
import type { Session } from './databases/database.js';
import type { KeptEvents } from './kept-events.js';
import { eventValues, rowValues, type Row, type Target } from './layout/layout.js';
import { quote } from './layout/names.js';
import { LABEL, readBatches } from './read-batches.js';
import { columnList, RowWriter } from './row-writer.js';
import type { MirrorSettings } from './settings.js';
import type { State } from './stored-state.js';
import { columnDefinition } from './table-changes.js';

/** The state of the store that was read. */
export type Staged = Pick<State, 'lineage' | 'offset' | 'at' | 'lastErasure'>;

/** A full comparison of the store with its mirror. Call each method once, in the order of declaration. */
export class Comparison {
  readonly #session: Session;
  readonly #settings: MirrorSettings;
  readonly #writers = new Map<Target, RowWriter>();

  constructor(session: Session, settings: MirrorSettings) {
    this.#session = session;
    this.#settings = settings;
  }

  async stageRows(): Promise<Staged> {
    const { store, layout } = this.#settings;
    for (const target of layout.targets) await this.#createStage(target);
    const { lineage, head, lastErasure } = store;
    const at = store.lastBatch()?.at;
    // Throw for a stale projection. `asOf` may recompute it, and the later batches would not continue from those rows.
    store.read((present) => [...layout.tables.keys()].map((name) => present[name]!.size));
    using view = await store.asOf(head, { label: LABEL });
    for (const [name, target] of layout.tables) {
      const writer = this.#writers.get(target)!;
      for (const row of view[name]!.scan()) await writer.add(rowValues(target, row as Row));
    }
    return { lineage, offset: head, at, lastErasure };
  }

  /** Returns the first offset whose events it has read. @param first the oldest batch of the log */
  async stageEvents(last: Position, first: number): Promise<number> {
    const { store, layout, whenErased } = this.#settings;
    if (layout.events.size === 0) return 1;
    await whenErased();
    const floor = Math.min(first, last.offset + 1);
    for await (const batch of readBatches(store, floor, last)) {
      for (const [target, values] of eventValues(layout, batch)) await this.#writers.get(target)!.add(values);
      // Send a no-op query, to avoid PostgreSQL's idle transaction timeout, and to notice if the mirror was closed.
      if (batch.offset % 1000 === 0) await this.#session.query("select ''");
    }
    return floor;
  }

  async writeDifferences(kept: KeptEvents): Promise<void> {
    const { database, query } = this.#session;
    for (const [target, writer] of this.#writers) {
      await writer.flush();
      const table = database.table(target.name);
      const stage = this.#stageOf(target);
      const columns = columnList(target);
      const rowOf = (alias: string): string => target.columns.map(({ name }) => `${alias}.${quote(name)}`).join();
      const isEqual = `s._key = m._key and (${rowOf('s')}) ${database.same} (${rowOf('m')})`;
      const isStaged = `exists (select 1 from ${stage} s where ${isEqual})`;
      await query(`delete from ${table} as m where ${kept.replaceable(target)} and not ${isStaged}`);
      await platform.pause();
      // SQLite needs the `where` to parse the rest (https://sqlite.org/lang_upsert.html#parsing_ambiguity).
      const staged = `select ${columns} from ${stage} where true`;
      await query(`insert into ${table} (${columns}) ${staged} on conflict (_key) do nothing`);
      await query(`drop table ${stage}`);
    }
  }

  async #createStage(target: Target): Promise<void> {
    const { database, query } = this.#session;
    const columns = target.columns.map((column) => columnDefinition(database, column));
    await query(`create table ${this.#stageOf(target)} (${columns.join()}, primary key (_key))`);
    this.#writers.set(target, new RowWriter(this.#session, target, this.#stageOf(target)));
  }

  #stageOf(target: Target): string {
    const { database, layout } = this.#settings;
    return `${database.temporary}.memoir_stage_${layout.targets.indexOf(target)}`;
  }
}
