import { MemoirError } from '../../../core/facade.js';
import { findDifference } from '../difference.js';

/** Longer values are cut in messages. */
const LENGTH_MAX = 200;

/** @throws an `Error` with both values if they differ */
export function expectEqual(actual: unknown, expected: unknown, what: string): void {
  const path = findDifference(actual, expected);
  if (path !== undefined) throw new Error(`${what}: ${show(actual)} instead of ${show(expected)}; ${path} differs`);
}

/** Resolves if the promise rejects with a `MemoirError` that has these fields. */
export async function expectRejection(
  promise: Promise<unknown>,
  fields: Readonly<Record<string, unknown>>,
  what: string,
): Promise<void> {
  const error = await promise.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  if (!(error instanceof MemoirError)) throw new Error(`${what}: no MemoirError`, { cause: error });
  const actual = error as unknown as Readonly<Record<string, unknown>>;
  for (const [name, value] of Object.entries(fields)) expectEqual(actual[name], value, `${what}, ${name} of the error`);
}

function show(value: unknown): string {
  const text = JSON.stringify(value, (_, item: unknown) =>
    item instanceof Uint8Array ? `${item.length} bytes: ${item.subarray(0, 16).join(' ')}` : item,
  ) as string | undefined;
  return (text ?? String(value)).slice(0, LENGTH_MAX);
}
