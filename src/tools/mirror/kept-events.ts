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
 * so only an erasure changes their values.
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

  async areIn({ name, isEvent }: Table, from = 0): Promise<boolean> {
    if (!isEvent || !this.#mayExist) return false;
    const { database, query } = this.#session;
    const range = `_offset >= ${from} and _offset < ${this.floor}`;
    return (await query(`select _key from ${database.table(name)} where ${range} limit 1`)).length > 0;
  }

  /**
   * What a comparison could not do for the batches that the log has dropped.
   *
   * @param erasedBefore the offset before which the newest erasure has reached the kept events
   */
  async warnings(before: State | undefined, after: State, erasedBefore: number): Promise<MemoirError[]> {
    if (before === undefined || !this.#mayExist) return [];
    const { name, layout } = this.#settings;
    const warning = (problem: string): MemoirError =>
      new MemoirError('OffsetCompacted', `the mirror ${show(name)} ${problem}`, { reason: 'MirrorFailed' });
    const found: MemoirError[] = [];
    if (layout.events.size > 0 && before.offset + 1 < this.floor)
      found.push(warning(`lacks the events of the batches ${before.offset + 1} to ${this.floor - 1}, which are gone`));
    if (after.lastErasure === 0 || after.lastErasure === before.lastErasure) return found;
    for (const table of after.tables) {
      if (!(await this.areIn(table, erasedBefore))) continue;
      const problem = `has missed an erasure in the events before batch ${this.floor} in ${show(table.name)}`;
      const advice = 'repeat the erasure in a process that runs the mirror, or pass `expireEvents: true`';
      found.push(warning(`${problem}, which the log has dropped: ${advice}`));
    }
    return found;
  }
}
