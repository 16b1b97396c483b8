import { mergedEvents } from '../../../corrections/merge/fork-changes.js';
import type { ForkLink } from '../../../corrections/merge/fork-link.js';
import { LoggedLimits } from '../../../store/state-machines/logged-limits.js';
import type { FullParts } from '../../../store/full-parts.js';
import type { AnyBatch, Meta } from '../../../log/batch.js';
import type { Abort } from '../../../platform/async/abort.js';
import { findBatch } from '../../../txn/metadata/find-batch.js';
import type { AnyBody } from '../../../txn/transaction-runner.js';
import { PublicTransaction } from '../../../txn/transaction.js';
import { DifferentRows } from '../catching-up/different-rows.js';
import { copyBookkeeping } from './bookkeeping.js';
import { OriginalNumbers } from './original-numbers.js';

type Committed = AnyBatch & { readonly result: unknown };

const targets = new WeakMap<object, ReplayTarget>();

/** A fork, with the state that all replays onto it share. */
export class ReplayTarget {
  readonly link: ForkLink<FullParts>;
  readonly parts: FullParts;
  readonly numbers: OriginalNumbers;
  isBusy = false;
  /** The offset of the store's first batch that may have a different result in the fork. */
  firstDifference = Infinity;
  /** The rows that the replays onto this fork have corrected. */
  readonly differentRows = new DifferentRows([], []);
  /** Maps store offsets to fork offsets: starting at `from`, add `by`. */
  readonly #shifts: { readonly from: number; readonly by: number }[] = [];
  /** The limits recorded in the log. Only state machines have them. */
  readonly #limits: LoggedLimits | undefined;

  static of(link: ForkLink<FullParts>): ReplayTarget {
    if (!targets.has(link)) targets.set(link, new ReplayTarget(link));
    return targets.get(link)!;
  }

  private constructor(link: ForkLink<FullParts>) {
    this.link = link;
    this.parts = link.parts;
    this.numbers = new OriginalNumbers(link.sequencesAtOrigin, () => link.parent.pending.sequences);
    this.#limits = link.parent.settings.machine && new LoggedLimits(link.parts);
  }

  /** A target on a copy of the fork, for further batches. The caller must close its link. */
  async copy(signal: Abort | undefined): Promise<ReplayTarget> {
    const copy = new ReplayTarget(await this.link.copy(signal));
    copy.numbers.adopt(this.numbers);
    copy.firstDifference = this.firstDifference;
    copy.differentRows.apply('after', this.differentRows.list());
    for (const shift of this.#shifts) copy.#shifts.push(shift);
    return copy;
  }

  /** Commits the fork's counterpart of `original`, and advances the fork's base to `original`. */
  commit(original: AnyBatch, meta: Meta, body: AnyBody, at = original.at): Committed {
    const { link, parts } = this;
    link.check();
    this.#keepOwnEvents();
    link.setTime(at);
    this.#limits?.adopt();
    const batch = this.#transact(original, meta, (facade) => {
      const tx = PublicTransaction.openOf(facade);
      // The transaction uses the store's lineage, because a command may return a page token that contains it.
      Object.assign(tx, { lineage: link.parent.settings.machine?.lineage ?? link.parent.log.lineage });
      const result = body(facade);
      parts.settings.outbox?.skip(tx);
      copyBookkeeping(parts, tx, original);
      return result;
    });
    this.numbers.advance(original, parts.metadata.sequences);
    link.base = original.offset;
    link.headAtBase = batch.offset;
    const by = batch.offset - original.offset;
    if (this.#shifts.at(-1)?.by !== by) this.#shifts.push({ from: original.offset, by });
    return batch;
  }

  noteDifference(offset: number): void {
    this.firstDifference = Math.min(this.firstDifference, offset);
  }

  /** The fork's counterpart of the store's batch at this offset, if it is still retained. */
  batchFor(offset: number): AnyBatch | undefined {
    const shift = this.#shifts.findLast(({ from }) => from <= offset);
    return shift && this.parts.retained.find(offset + shift.by);
  }

  /** Saves the events of the fork's own transactions for the merge, before the base moves past them. */
  #keepOwnEvents(): void {
    const { link, parts } = this;
    while (link.headAtBase < parts.log.head) {
      const batch = parts.log.find(++link.headAtBase);
      if (batch !== undefined) link.newEvents.push(...mergedEvents(batch));
    }
  }

  /** Commits under the original id, because folds and streams can see it, unless the fork has already used the id. */
  #transact({ id, hasGeneratedId }: AnyBatch, meta: Meta, body: AnyBody): Committed {
    const { transactions, committer, metadata } = this.parts;
    const isGiven = id !== undefined && hasGeneratedId !== true && findBatch(id, metadata, committer) === undefined;
    // A generated id goes through `generateId`, because ids passed as an option are remembered for deduplication.
    const generated = hasGeneratedId === true ? [id] : [];
    committer.generateId = () => generated.pop();
    try {
      return transactions.run(body, { id: isGiven ? id : undefined, meta, evenEmpty: true }) as Committed;
    } finally {
      generated.length = 0;
    }
  }
}
