// `createFsm` and `openNode` take the option `mode` only for entries from before rules version 3. Their stores lack it.

import { MemoirError, show, type OutcomeRules } from '../../core/facade.js';

/** Checks the option `mode`, or returns its default. @throws `DefinitionInvalid` */
export function modeOfOldEntries(given: unknown = 'development'): NonNullable<OutcomeRules['mode']> {
  if (given === 'development' || given === 'production') return given;
  const message = `mode must be 'development' or 'production', got ${show(given)}`;
  throw new MemoirError('DefinitionInvalid', message, { path: 'mode' });
}

export function withoutMode<O extends { readonly mode?: unknown }>(options: O): Omit<O, 'mode'> {
  const { mode: _, ...others } = options;
  return others;
}
