import { copyGraph } from '../../codecs/values/copy-graph.js';
import type { Abort } from '../../platform/async/abort.js';
import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import { givenTime } from '../../txn/transaction-clock.js';
import { NO_OPTIONS, type AnyTransactOptions } from '../../txn/transaction-runner.js';

/** The options of `transactAsync`, with defaults. */
export interface AsyncOptions {
  /** The options of the transaction that commits what the body has written. */
  readonly commit: AnyTransactOptions;
  /** The option `at`, in ms. */
  readonly at: number | undefined;
  readonly retry: { readonly times: number; readonly firstMs: number };
  readonly signal: Abort | undefined;
  readonly pinnedBytesMax: number;
  readonly label: string;
}

const OPTIONS = ['meta', 'expect', 'id', 'input', 'evenEmpty', 'at', 'retry', 'signal', 'pinnedBytesMax', 'label'];

/** Checks the options of `transactAsync`, apart from those of every transaction. @throws `OptionInvalid` */
export function resolveOptions(given: unknown, pinnedBytesDefault: number): AsyncOptions {
  checkOptions('transactAsync', given, OPTIONS);
  const {
    retry = {},
    signal,
    pinnedBytesMax,
    label = 'transactAsync()',
    ...commit
  } = given as AnyTransactOptions & {
    readonly [N in 'retry' | 'signal' | 'pinnedBytesMax' | 'label']?: unknown;
  };
  if (typeof retry !== 'object' || retry === null) throw invalid('retry', 'be { times, firstMs }', retry);
  checkOptions('retry', retry, ['times', 'firstMs']);
  const { times, firstMs } = retry as { readonly times?: unknown; readonly firstMs?: unknown };
  if (signal !== undefined && !(typeof signal === 'object' && signal !== null && 'addEventListener' in signal))
    throw invalid('signal', 'be an AbortSignal', signal);
  if (typeof label !== 'string') throw invalid('label', 'be a string', label);
  const wait = numberFrom0('retry.firstMs', firstMs, 2);
  if (wait === Infinity) throw invalid('retry.firstMs', 'be finite', wait);
  return {
    // The options are copied, because they are used again after the body has waited.
    commit: Reflect.ownKeys(commit).length === 0 ? NO_OPTIONS : copyGraph(commit),
    at: givenTime(commit.at),
    retry: { times: numberFrom0('retry.times', times, 10), firstMs: wait },
    signal: signal as Abort | undefined,
    pinnedBytesMax: numberFrom0('pinnedBytesMax', pinnedBytesMax, pinnedBytesDefault),
    label,
  };
}

function numberFrom0(name: string, given: unknown, byDefault: number): number {
  if (given === undefined) return byDefault;
  if (typeof given === 'number' && given >= 0) return given;
  throw invalid(name, 'be a number from 0', given);
}

function invalid(name: string, rule: string, given: unknown): MemoirError {
  return new MemoirError('OptionInvalid', `${name} must ${rule}, got ${show(given)}`, { path: name });
}
