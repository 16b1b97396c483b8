import { MemoirError, show } from './errors.js';

/** How many errors of an `AggregateError`, and how many levels of causes, a message includes. */
const ERRORS_MAX = 4;
const DEPTH_MAX = 3;

/** An error, recognised by its fields: `instanceof` fails for errors of another realm, such as Node's under Jest. */
interface ErrorLike {
  readonly message?: unknown;
  readonly name?: unknown;
  readonly code?: unknown;
  readonly cause?: unknown;
  readonly errors?: unknown;
}

/**
 * Returns the message of any thrown value, as memoir writes it in its own errors and in parked deliveries. The text
 * includes an error's `cause` and the `errors` of an `AggregateError`, and is never empty. The function never throws.
 *
 * @example
 * ```ts
 * import { messageOf } from 'memoir';
 *
 * const refused = new AggregateError([new Error('refused by ::1'), new Error('refused by 127.0.0.1')]);
 * console.log(messageOf(new Error('failed', { cause: refused }))); // failed: refused by ::1; refused by 127.0.0.1
 * ```
 */
export function messageOf(thrown: unknown): string {
  try {
    return describe(thrown, 0);
  } catch {
    return 'a value that cannot be converted to text';
  }
}

function describe(thrown: unknown, depth: number): string {
  if (isText(thrown)) return thrown;
  const error = (thrown ?? {}) as ErrorLike;
  const { message, code, name } = error;
  if (typeof message !== 'string') return show(message ?? thrown);
  // Skip the cause of a MemoirError, whose message already includes the relevant part.
  const reasons = thrown instanceof MemoirError || depth === DEPTH_MAX ? [] : reasonsOf(error, depth + 1);
  const added = reasons.filter((reason) => !message.includes(reason)).join('; ');
  return [message, added].filter(isText).join(': ') || ([code, name].find(isText) ?? 'an error without a message');
}

/** Describes an error's `errors` or `cause`. Node's `AggregateError` for a failed connection has no other message. */
function reasonsOf({ errors, cause }: ErrorLike, depth: number): readonly string[] {
  const all: readonly unknown[] = Array.isArray(errors) && errors.length > 0 ? errors : cause ? [cause] : [];
  const texts = new Set(all.slice(0, ERRORS_MAX).map((one) => describe(one, depth)));
  return all.length > ERRORS_MAX ? [...texts, `and ${all.length - ERRORS_MAX} more`] : [...texts];
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}
