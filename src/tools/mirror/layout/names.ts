import { digestOfText } from '../../../web/protocol/definitions.js';

/** PostgreSQL cuts longer names short without an error (manual, "Identifiers and Key Words"). */
const NAME_BYTES_MAX = 63;

export function isValidName(name: string): boolean {
  const fits = new TextEncoder().encode(name).length <= NAME_BYTES_MAX;
  return name !== '' && fits && name.isWellFormed() && !/\p{Cc}/u.test(name);
}

/** A valid name as an identifier of SQL. */
export function quote(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

/** Distinct names that both databases accept, in the order of the wanted ones. Most stay as they are. */
export function sqlNames(wanted: readonly string[], reserved: RegExp): string[] {
  const lowerCase = new Set(wanted.filter((name) => name === name.toLowerCase()));
  const taken = new Set<string>();
  return wanted.map((name) => {
    // SQLite ignores case. Of names that differ only in case, keep the lower-case one, which needs no quotes.
    const yields = !lowerCase.has(name) && lowerCase.has(name.toLowerCase());
    let free = yields || reserved.test(name) || !isValidName(name) ? substitute(name) : name;
    while (taken.has(free.toLowerCase())) free = substitute(free);
    taken.add(free.toLowerCase());
    return free;
  });
}

/** A valid name that resembles another one. No reserved prefix begins with `_`. */
export function substitute(name: string, salt = ''): string {
  const readable = name.replaceAll(/\W/gu, '_').slice(0, 50);
  return `_${readable}_${digestOfText(name + salt).slice(0, 8)}`;
}
