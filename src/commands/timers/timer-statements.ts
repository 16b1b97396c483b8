import { TIMERS_TABLE } from '../../codecs/schema/table-roles.js';

/** The member of a view or a `tx` that `listTimers` and `getTimer` read. */
export const TIMER_ROWS = TIMERS_TABLE;

/** The key under which a `tx` has its `TimerStatements`. It is a symbol, since any name could be that of a table. */
export const TIMER_STATEMENTS = Symbol.for('memoir.timerStatements');

export type HasTimerStatements = { readonly [TIMER_STATEMENTS]: TimerStatements };

/** What `schedule`, `unschedule` and `retryTimer` call, in a store or in a client. The arguments are unchecked. */
export interface TimerStatements {
  /** False if the store cannot have timers. */
  readonly isAvailable?: boolean;
  schedule(type: unknown, data: unknown, options: unknown): void;
  unschedule(key: unknown): void;
  retry(key: unknown): void;
}
