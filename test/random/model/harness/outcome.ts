import { MemoirError } from '../../../../src/entries/index.js';
import { Mismatch } from './match.js';

/** What a call has returned, or the code of the error that it has thrown. */
export type Outcome<A = unknown> =
  | { readonly value: A; readonly code?: undefined; readonly reason?: undefined }
  | {
      readonly value?: undefined;
      readonly code: string;
      readonly message: string;
      readonly reason?: string | undefined;
    };

/** An expected failure: of the model, which lists the codes that the store may choose from, or of a command. */
export class Refusal extends Error {
  readonly codes: readonly string[];

  constructor(...codes: readonly string[]) {
    super(codes.join(' or '));
    this.codes = codes;
  }
}

/** Errors without a code are faults, and end the program. */
function failure(error: unknown): Outcome<never> {
  if (error instanceof MemoirError) return { code: error.code, message: error.message, reason: error.reason };
  if (error instanceof Refusal) return { code: error.codes[0]!, message: error.message };
  throw error;
}

export function attempt<A>(call: () => A): Outcome<A> {
  try {
    return { value: call() };
  } catch (error) {
    return failure(error);
  }
}

/** Makes the call at once, whether it returns a promise or not. */
export async function attemptAsync<A>(call: () => A): Promise<Outcome<Awaited<A>>> {
  try {
    return { value: await call() };
  } catch (error) {
    return failure(error);
  }
}

/** How long a call may take before it counts as hanging, in ms. */
export const patience = { ms: 20_000 };

export async function inTime<A>(subject: string, work: Promise<A>): Promise<A> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Mismatch(subject, 'does not end')), patience.ms);
  });
  return Promise.race([work, late]).finally(() => clearTimeout(timer));
}

export const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Waits for a condition that no promise announces. */
export async function until(subject: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  const start = performance.now();
  for (let turns = 0; !(await holds()); turns++) {
    if (performance.now() - start > patience.ms) throw new Mismatch(subject, 'does not happen');
    await (turns < 50 ? nextTurn() : new Promise((resolve) => setTimeout(resolve, 1)));
  }
}

/** A promise, and the function that resolves it. */
export function signal(): { readonly promise: Promise<void>; readonly resolve: () => void } {
  let resolve!: () => void;
  return { promise: new Promise((done) => (resolve = done)), resolve };
}
