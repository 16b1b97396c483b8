import { equalPlain, type Position, type Steps, type Tables, type View } from '../../../core/facade.js';
import type { HistoryChange } from '../../protocol/history.js';
import { toWire } from '../../protocol/wire-values.js';
import { PastRights, type VisibleChange } from '../access/past-rights.js';
import type { Row } from '../access/policy.js';
import { Rights } from '../access/rights.js';
import type { Reply } from '../http/exchange.js';
import { outputReply } from '../http/output-reply.js';
import { limitExceeded } from '../http/problems.js';
import type { TableTranslation } from '../releases/table-translation.js';
import type { RequestContext } from '../request-context.js';
import type { Charge } from '../resources/memory-account.js';
import { Output } from '../resources/output.js';
import { checkedOffset, stateBefore, untimedMeter } from './log-reads.js';
import { positionOf, type ReadParts } from './read-parts.js';
import { isUnreadable, RowVersions } from './row-versions.js';
import type { StoredChange } from './scan-changes.js';
import { visibleMeta } from './visible-meta.js';

/** The row whose history is read. */
export interface AskedRow {
  /** The server's name of a table that has a rule. */
  readonly table: string;
  /** The primary key, in the form that the store's methods accept. */
  readonly key: unknown;
  /** Undefined if the client has not sent its definitions. */
  readonly translation?: TableTranslation | undefined;
}

export interface HistoryRequest extends AskedRow {
  /** `'oldest'` begins with the oldest batch that can be read. Default: the first batch. */
  readonly from?: number | Position | 'oldest' | undefined;
  readonly to?: number | Position | undefined;
  /** The maximum number of changes. The newest are returned. */
  readonly limit?: number | undefined;
  /** Returns the members of the answer besides `changes`. */
  readonly members?: (position: Position, hasMore: boolean) => object;
}

interface VisibleWindow {
  readonly found: (readonly [StoredChange, VisibleChange])[];
  /** Why the changes before those cannot be read. */
  readonly unreadable: Error | undefined;
}

/** The history of a row, as the user of one request may see it. */
export class VisibleHistory {
  readonly #parts: ReadParts;
  readonly #context: RequestContext;
  readonly #request: HistoryRequest;
  readonly #rights: Rights;
  readonly #metaNames: readonly string[];
  /** The memory charged for the changes that have been found, and then for the answer. */
  readonly #charge: Charge;

  constructor(parts: ReadParts, context: RequestContext, request: HistoryRequest) {
    this.#parts = parts;
    this.#context = context;
    this.#request = request;
    this.#rights = new Rights(parts.policy, context.user);
    this.#rights.checkPast([request.table], 'table');
    this.#metaNames = parts.policy.metaNames(context.user);
    this.#charge = context.charge();
  }

  async reply(): Promise<Reply> {
    const context = this.#context;
    return outputReply(await context.run(this.#parts.reader.present(context, (present) => this.#answer(present))));
  }

  *#answer(present: View<Tables>): Steps<Output> {
    const { table, limit = Infinity, members, to } = this.#request;
    this.#rights.checkProjections([table], present);
    this.#charge.resize(0);
    using charge = this.#context.charge();
    using past = new PastRights(this.#parts, this.#context, this.#rights);
    const texts: string[] = [];
    past.judgeBy(present, untimedMeter(this.#parts, charge));
    const { lineage, offset } = positionOf(present);
    const last = Math.min(checkedOffset(this.#parts.store, to ?? offset, 'to'), offset);
    const hasMore = yield* this.#findReadable(texts, limit, past, { lineage, offset: last });
    const output = new Output(this.#charge);
    const frame = JSON.stringify({ ...members?.(positionOf(present), hasMore), changes: [] });
    output.write(frame.slice(0, -']}'.length));
    for (let text = texts.pop(); text !== undefined; text = texts.pop()) {
      if (this.#parts.scheduler.isDue()) yield;
      this.#charge.add(-text.length);
      output.write(texts.length > 0 ? `${text},` : text);
    }
    output.write(']}');
    return output;
  }

  /** Like `findNewest`, but with `from: 'oldest'` it ends where the past cannot be read. */
  *#findReadable(texts: string[], limit: number, past: PastRights, position: Position): Steps<boolean> {
    try {
      return yield* this.#findNewest(texts, limit, past, position);
    } catch (error) {
      if (this.#request.from === 'oldest' && isUnreadable(error)) return false;
      throw error;
    }
  }

  /** Lists the JSON of the visible changes up to a position, newest first. True if the limit leaves out older ones. */
  *#findNewest(texts: string[], limit: number, past: PastRights, { lineage, offset }: Position): Steps<boolean> {
    const { store, scheduler, limits } = this.#parts;
    const { table, key, from } = this.#request;
    using versions = new RowVersions(this.#parts, this.#context, {
      table,
      key,
      from: from === undefined || from === 'oldest' ? 1 : checkedOffset(store, stateBefore(from), 'from') + 1,
      to: offset,
    });
    for (let window; (window = yield* versions.older()) !== undefined;) {
      const { found, unreadable } = yield* this.#visibleIn(window, past);
      for (const [stored, visible] of found.reverse()) {
        if (scheduler.isDue()) yield;
        const change = this.#present(stored, visible, lineage);
        if (change === undefined) continue;
        if (texts.length === limit) return true;
        const text = JSON.stringify(toWire(change));
        if (texts.push(text) > limits.rowsPerQuery) throw limitExceeded(limits, 'rowsPerQuery');
        this.#charge.add(text.length);
      }
      if (unreadable !== undefined) throw unreadable;
    }
    return false;
  }

  /** The visible changes in a window. Checks the oldest first, so that the rules read the later batches only once. */
  *#visibleIn(window: readonly StoredChange[], past: PastRights): Steps<VisibleWindow> {
    const { table } = this.#request;
    let unreadable: Error | undefined;
    const found: (readonly [StoredChange, VisibleChange])[] = [];
    for (const stored of window) {
      if (this.#parts.scheduler.isDue()) yield;
      try {
        const visible = yield* past.changeOf(table, stored, stored.offset);
        if (visible !== undefined) found.push([stored, visible]);
      } catch (error) {
        if (!isUnreadable(error)) throw error;
        // Retention has removed this change, or its rule cannot be recomputed. The later ones may reach the limit.
        unreadable = error as Error;
        found.length = 0;
      }
    }
    return { found, unreadable };
  }

  /** Undefined if only fields that the client lacks have changed. */
  #present({ offset, at, meta }: StoredChange, visible: VisibleChange, lineage: string): HistoryChange | undefined {
    const { translation } = this.#request;
    const translate = translation?.translator(this.#rights) ?? ((row: Row): Row => row);
    const before = visible.before && translate(visible.before);
    const after = visible.after && translate(visible.after);
    if (translation?.isSame === false && equalPlain(before, after)) return undefined;
    const { kind } = visible;
    return { position: { lineage, offset }, at, meta: visibleMeta(meta, this.#metaNames), kind, before, after };
  }
}
