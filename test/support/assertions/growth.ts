// Compares the cost of a job with that of one ten times as large, by counting calls: times depend on the machine.
import { expect } from 'vitest';

/** The number of calls of a method, or reads of a getter, during some work. */
export async function callsOf(prototype: object, name: string, work: () => unknown): Promise<number> {
  const original = Object.getOwnPropertyDescriptor(prototype, name)!;
  const kind = 'value' in original ? 'value' : 'get';
  let calls = 0;
  function counted(this: unknown, ...given: unknown[]): unknown {
    calls++;
    return Reflect.apply(Reflect.get(original, kind) as () => unknown, this, given);
  }
  Object.defineProperty(prototype, name, { ...original, [kind]: counted });
  try {
    await work();
  } finally {
    Object.defineProperty(prototype, name, original);
  }
  return calls;
}

/** Ten times the job may take 25 times the calls, which allows for a logarithm. Its square takes 100 times. */
export async function expectLinear(prototype: object, name: string, job: (size: number) => unknown): Promise<void> {
  const small = await callsOf(prototype, name, () => job(60));
  expect(small).toBeGreaterThan(0);
  expect(await callsOf(prototype, name, () => job(600))).toBeLessThan(25 * small);
}
