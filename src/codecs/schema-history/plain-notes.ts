import { defaultText, type Notes } from './field-notes.js';
import type { Identity, PlainNote } from './schema-history.js';

/**
 * Records the new aliases and defaults inside a field of plain data. As for other fields, the first default stays.
 *
 * @param owner the path of that field
 * @param notes those of the whole definition
 */
export function recordPlainNotes(
  identity: Identity,
  owner: string,
  notes: ReadonlyMap<string, Notes>,
  when: Pick<PlainNote, 'version' | 'since'>,
): void {
  const add = (note: PlainNote): void => {
    const isSame = ({ version, path, alias }: PlainNote): boolean =>
      version === note.version && path === note.path && alias === note.alias;
    if (identity.plainNotes?.some(isSame) !== true) (identity.plainNotes ??= []).push(note);
  };
  // Sorted, so that an object has its new name before the fields in it are looked for.
  for (const key of [...notes.keys()].filter((one) => one.startsWith(`${owner}.`)).sort()) {
    const path = key.slice(owner.length + 1);
    const value = defaultText(notes.get(key)!);
    for (const alias of notes.get(key)!.aliases ?? []) add({ ...when, path, alias });
    if (value !== undefined) add({ ...when, path, value });
  }
}
