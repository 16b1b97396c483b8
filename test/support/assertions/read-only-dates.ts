import { expect } from 'vitest';

/** Each value must contain Dates, and the setters of all of them must throw. */
export function expectReadOnlyDates(...values: unknown[]): void {
  for (const [path, set] of settersIn(values)) expect(set, path).toThrow('read-only');
}

/** Each value must contain Dates, and the setters of all of them must work. */
export function expectMutableDates(...values: unknown[]): void {
  for (const [path, set] of settersIn(values)) expect(set, path).not.toThrow();
}

type Setter = readonly [path: string, set: () => number];

function settersIn(values: readonly unknown[]): Setter[] {
  return values.flatMap((value, i) => {
    const setters = settersAt(value, `value ${i}`);
    expect(setters, `the Dates of value ${i}`).not.toEqual([]);
    return setters;
  });
}

function settersAt(value: unknown, path: string): Setter[] {
  if (value instanceof Date) return [[path, () => value.setTime(value.getTime())]];
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, inner]) => settersAt(inner, `${path}.${name}`));
}
