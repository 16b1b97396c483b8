import { invalidDefinition, show } from './errors.js';

/** Checks an option that is an object of positive numbers, and fills in defaults. @throws `DefinitionInvalid` */
export function withDefaults<T extends object>(
  option: string,
  given: Partial<T>,
  defaults: T,
  isWhole: (value: unknown) => boolean,
): T {
  if (typeof given !== 'object') throw invalidDefinition(option, `must be an object, got ${show(given)}`);
  const entries = Object.entries({ ...given }).filter(([, value]) => value !== undefined);
  for (const [name, value] of entries) {
    const path = `${option}.${name}`;
    if (!Object.hasOwn(defaults, name))
      throw invalidDefinition(path, `unknown option: use ${Object.keys(defaults).join(', ')}`);
    if (!isWhole(value) || (value as number) < 1)
      throw invalidDefinition(path, `must be a whole number from 1, got ${String(value)}`);
  }
  return { ...defaults, ...Object.fromEntries(entries) };
}
