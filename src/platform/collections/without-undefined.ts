/** Copies an object without its members that are undefined: such an option counts as absent. */
export function withoutUndefined<O extends object>(options: O): O {
  const copy = { ...options };
  for (const [name, value] of Object.entries(copy)) if (value === undefined) Reflect.deleteProperty(copy, name);
  return copy;
}
