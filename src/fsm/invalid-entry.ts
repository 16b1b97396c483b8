import type { MemoirError } from '../core/facade.js';

/** Why an entry cannot be applied. */
export interface Invalid {
  readonly problem: string;
  readonly isOfInput?: true;
  /** True if the entry is skipped whatever `onInvalid` says. */
  readonly isHarmless?: true;
  /** Set if the machine halts whatever `onInvalid` says. */
  readonly halt?: MemoirError;
}

export const TOO_EARLY: Invalid = {
  problem: 'it was encoded by an empty machine, and the log has older rules. Encode it again, after catching up',
  isHarmless: true,
};
