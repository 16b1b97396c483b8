import type { Command } from './board.js';
import type { Tab } from './tab.js';

/** A command of the user, and what has become of it in the browser. */
export interface MadeCommand extends Command {
  readonly label: string;
  readonly tab: Tab;
  /** How its promise has settled. */
  outcome?: 'accepted' | 'rejected';
  /** When its promise had resolved, and its tab had run long enough after that to store the new state. */
  confirmedAt?: number;
  /** True once its promise or any `onError` has got its rejection. */
  isReported: boolean;
  /** True once the database has held it. */
  wasStored: boolean;
  /** The tabs in which the user has dismissed its refusal. */
  readonly dismissals: Tab[];
}
