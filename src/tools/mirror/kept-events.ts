import { MemoirError, show } from '../../core/facade.js';
import type { Session } from './databases/database.js';
import type { MirrorSettings } from './settings.js';
import type { State } from './stored-state.js';

interface Table {
  readonly name: string;
  readonly isEvent: boolean;
}

/**
 * The events that the log has dropped, and that a mirror without `expireEvents` keeps. The mirror has their only copy,
 * so a comparison changes none of their values.
 */
export class KeptEvents {
  /** The oldest batch of the log when the comparison began. */
  readonly floor: number;
  readonly #session: Session;
  readonly #settings: MirrorSettings;
  readonly #mayExist: boolean;

  constructor(session: Session, settings: MirrorSettings) {
    this.#session = session;
    this.#settings = settings;
    this.floor = settings.store.retainedFrom;
    this.#mayExist = !settings.expireEvents && this.floor > 1;
  }

  /** The SQL condition for the rows of a table that are not kept events. */
  replaceable({ isEvent }: Pick<Table, 'isEvent'>): string {
    return isEvent && this.#mayExist ? `_offset >= ${this.floor}` : 'true';
  }

  async areIn({ name, isEvent }: Table): Promise<boolean> {
    if (!isEvent || !this.#mayExist) return false;
    const { database, query } = this.#session;
    return (await query(`select _key from ${database.table(name)} where _offset < ${this.floor} limit 1`)).length > 0;
  }

  /** What a comparison could not do for the batches that the log has dropped. */
  async warnings(before: State | undefined, after: State): Promise<MemoirError[]> {
    if (before === undefined || !this.#mayExist) return [];
    const { name, layout } = this.#settings;
    const warning = (problem: string): MemoirError =>
      new MemoirError('OffsetCompacted', `the mirror ${show(name)} ${problem}`, { reason: 'MirrorFailed' });
    const found: MemoirError[] = [];
    if (layout.events.size > 0 && before.offset + 1 < this.floor)
      found.push(warning(`lacks the events of the batches ${before.offset + 1} to ${this.floor - 1}, which are gone`));
    if (after.lastErasure === 0 || after.lastErasure === before.lastErasure) return found;
    for (const table of after.tables) {
      if (!(await this.areIn(table))) continue;
      const problem = `cannot erase from the events before batch ${this.floor} in ${show(table.name)}`;
      found.push(
        warning(`${problem}, which the log has dropped: erase there with SQL, or pass \`expireEvents: true\``),
      );
    }
    return found;
  }
}
