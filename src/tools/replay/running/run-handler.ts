import type { NextIdOptions } from '../../../txn/transaction-types.js';
import { copyPlain } from '../../../codecs/values/plain-data.js';
import { toMemoirError } from '../../../codecs/bytes/value-error.js';
import { TIMER_STATEMENTS } from '../../../commands/timers/timer-statements.js';
import { timerWriterOf, type Schedulable } from '../../../commands/timers/timer-writer.js';
import type { AnyBatch } from '../../../log/batch.js';
import { MemoirError } from '../../../platform/errors.js';
import { ignoreRejection, isThenable } from '../../../platform/async/promises.js';
import { checkCommand } from '../../../txn/body-result.js';
import { seededRandom } from '../../../txn/seeded-random.js';
import { PublicTransaction } from '../../../txn/transaction.js';
import type { Rerun } from '../sources/command-source.js';
import type { OriginalNumbers } from './original-numbers.js';
import { renumberTimers } from './timers.js';

/** Runs a handler with the random numbers and the ids of its original transaction, and returns its answer. */
export function runHandler(
  facade: PublicTransaction,
  rerun: Rerun,
  batch: AnyBatch,
  numbers: OriginalNumbers,
  definitions: Schedulable,
): unknown {
  const tx = PublicTransaction.openOf(facade);
  const { offset, at, id = '' } = rerun.run;
  const draw = numbers.drawer(tx, batch);
  let random: (() => number) | undefined;
  facade.random = () => {
    random ??= seededRandom(`${offset}:${at}:${id}`);
    return random();
  };
  facade.nextId = (name, options) => {
    // `tx.nextId` is called only to validate the arguments. `draw` overwrites the number that it records.
    tx.nextId(name, options);
    return draw(name, (options as NextIdOptions | undefined)?.atLeast);
  };
  // The handler schedules the commands of the replay, which the fork need not have.
  Object.defineProperty(facade, TIMER_STATEMENTS, { get: () => timerWriterOf(tx, definitions) });
  const value = checkCommand(facade, rerun.execute(facade as never));
  if (isThenable(value)) {
    ignoreRejection(value);
    throw new MemoirError('AsyncBody', 'the handler of a command must be synchronous, but returned a promise');
  }
  renumberTimers(tx, draw);
  return rerun.hasAnswer ? storedForm(value) : undefined;
}

/** Copies an answer, and throws if it cannot be stored, because a server would then reject the command. */
function storedForm(answer: unknown): unknown {
  try {
    return answer === undefined ? undefined : copyPlain(answer, 'RowInvalid');
  } catch (error) {
    throw toMemoirError(error, 'the answer');
  }
}
