// No definition lists the fields inside plain data, such as those of the items of a `nonEmptyArray`. A step that
// forgets a required one still returns a valid row if the field may be undefined, because reading adds its key.

import type { Row } from '../../codecs/definitions/index-definition.js';
import { getOwn, setOwn } from '../../codecs/values/plain-data.js';
import { objectsIn, type RowObject } from './row-objects.js';
import type { DefinedName } from './stored-names.js';

/** The new steps, applied to one stored row. */
interface Migration {
  /** Returns a new copy of the first step's argument. */
  readonly input: () => Row;
  readonly run: (row: Row) => unknown;
  /** The result as a program reads it, with the keys that its codec requires. */
  readonly shown: Row;
}

/** Finds the required fields inside plain data whose values the steps lose. @returns paths, such as `.lines.note` */
export function forgottenKeys({ input, run, shown }: Migration, { before, after }: DefinedName): readonly string[] {
  const byPath = (row: unknown) => new Map(objectsIn(row, before).map((one) => [JSON.stringify(one.path), one]));
  const result = byPath(run(input()));
  const plain = objectsIn(shown, after.definition).filter(({ node }) => node.isPlain);
  const plainObjects = new Set(plain.map(({ object }) => object));
  const added = [...byPath(shown)]
    .filter(([, { node, object }]) => node.isPlain || plainObjects.has(object))
    .flatMap(([path, owner]) =>
      Object.keys(owner.object)
        .filter((key) => owner.object[key] === undefined && lacks(result.get(path), key))
        .map((key) => ({ path, key, owner })),
    );
  const forgotten: string[] = [];
  for (const [field, places] of Map.groupBy(added, ({ owner, key }) => fieldOf(owner, key))) {
    const { key } = places[0]!;
    const isOwner = (one: RowObject): boolean => fieldOf(one, key) === field;
    const row = input();
    const owners = objectsIn(row, before).filter(isOwner);
    const values = valuesOf(owners, key);
    if (valuesOf([...result.values()].filter(isOwner), key).length >= values.length) continue;
    // The step may have filtered a list, and passed on items that have no value. So it is tried with a value in each.
    for (const { object } of owners) if (getOwn(object, key) === undefined) setOwn(object, key, values[0]);
    const trial = byPath(run(row));
    if (places.some(({ path }) => lacks(trial.get(path), key))) forgotten.push(field);
  }
  return forgotten;
}

function lacks(owner: RowObject | undefined, key: string): boolean {
  return owner !== undefined && !Object.hasOwn(owner.object, key);
}

function valuesOf(owners: readonly RowObject[], key: string): readonly unknown[] {
  return owners.map(({ object }) => getOwn(object, key)).filter((value) => value !== undefined);
}

/** The indexes of lists are not a part of a field's path. */
function fieldOf({ path }: RowObject, key: string): string {
  return ['', ...path.filter((step) => typeof step === 'string'), key].join('.');
}
