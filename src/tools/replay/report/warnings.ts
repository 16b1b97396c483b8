import type { Tables } from '../../../codecs/definitions/table-types.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import { GENERATED_KEY } from '../../../features/merge/fork-timers.js';
import type { ReplayWarning } from '../../../features/merge/merge-types.js';
import { isFiring } from '../../../features/timers/fire-timer.js';
import { tupleOf, type AnyBatch } from '../../../log/batch.js';
import { show } from '../../../platform/errors.js';
import { lastErasure } from '../../../txn/metadata/erases.js';
import type { ReplayDifference } from '../replay-types.js';
import type { ReplayTarget } from '../running/replay-target.js';

/** Notes in a fork why it may differ from the store for other reasons than its handlers. */
export class Warnings {
  readonly #target: ReplayTarget;

  constructor(target: ReplayTarget) {
    this.#target = target;
  }

  /** Call it before the batch is repeated. */
  checkBatch(batch: AnyBatch): void {
    const { offset, meta } = batch;
    const sequence = this.#target.numbers.usedByBoth(batch, this.#target.parts.metadata.sequences);
    if (sequence !== undefined && meta['upgrade'] === undefined) {
      const problem = `has drawn an id of ${show(sequence)} that the fork has given out, too`;
      this.#add('id', offset, `${problem}: replay on a new fork, with the option idGap`);
    }
    if (this.#firesMovedTimer(batch))
      this.#add(
        'timer',
        offset,
        'has fired a timer that differs in the fork: if merged, it may fire again, or too early',
      );
  }

  /** Call it for each batch that has done something else in the fork. */
  checkDifference({ offset, command, outcome, conflicts }: ReplayDifference<Tables>): void {
    if (command === undefined && outcome !== undefined)
      this.#add('conflict', offset, 'violates a constraint of the fork, so a merge would take all of it back');
    if (conflicts.length > 0)
      this.#add('conflict', offset, 'has overwritten values of the replay: pass `resolve` to the replay');
    const erasure = lastErasure(this.#target.link.parent);
    if (offset > erasure) return;
    const problem = `may differ only because batch ${erasure} has erased data from the past`;
    this.#add('erasure', offset, `${problem}: exclude the commands that also differ with their old handlers`);
  }

  /** Call it after the command of a batch was accepted again. */
  checkIds(batch: AnyBatch): void {
    const sequence = this.#target.numbers.drawnOtherwise(batch);
    if (sequence === undefined) return;
    const problem = `now draws more or fewer ids of ${show(sequence)}`;
    this.#add('idCount', batch.offset, `${problem}: check that the ids which later commands use name the same rows`);
  }

  addUndo(offset: number): void {
    this.#add(
      'undo',
      offset,
      'has undone the original changes, and not those of the replay: check its rows and events',
    );
  }

  #firesMovedTimer(batch: AnyBatch): boolean {
    const fired = batch.changes.find((change) => isFiring(batch, change));
    if (fired === undefined) return false;
    const timer = this.#target.parts.engine.tables.get(fired.table)?.rowByKey(tupleOf(fired.key));
    // The keys of unnamed timers shift if a command sets fewer of them.
    if (timer === undefined) return GENERATED_KEY.test(String(fired.key));
    return ['at', 'repeat'].some((field) => !equalPlain(timer[field], fired.before![field]));
  }

  #add(kind: ReplayWarning['kind'], offset: number, text: string): void {
    const { warnings } = this.#target.link;
    if (warnings.some((one) => one.kind === kind)) return;
    warnings.push(Object.freeze({ kind, offset, message: `batch ${offset} ${text}` }));
  }
}
