import * as t from 'io-ts';

import { ValueError } from '../bytes/value-error.js';
import { readShape } from '../schema/parse-shape.js';
import { parseOrUndefined } from '../values/plain-json.js';
import type { SchemaRecord } from './schema-history.js';

export function recordToJson({ history, ids, release }: SchemaRecord): string {
  return JSON.stringify({ ...history, ids, release });
}

/** Parses the result of `recordToJson`. @throws a `ValueError` `Damaged` */
export function recordFromJson(text: string): SchemaRecord {
  const data = parseOrUndefined(text);
  if (!recordCodec().is(data)) throw new ValueError('Damaged', 'has an invalid history of its schema');
  const { ids, release, ...history } = data as SchemaRecord['history'] & Omit<SchemaRecord, 'history'>;
  for (const { versions } of [...history.tables, ...history.events])
    for (const version of versions) version.row = readShape(version.row);
  return { history, ids, release };
}

function recordCodec(): { readonly is: (data: unknown) => boolean } {
  const object = (required: t.Props, optional: t.Props) => t.intersection([t.type(required), t.partial(optional)]);
  const texts = t.array(t.string);
  const Ids = t.record(t.string, t.string);
  const SchemaIds = t.record(t.string, Ids);
  const Default = object({ version: t.number, since: t.number }, { copy: t.string, value: t.string });
  const plainNotes = t.array(t.intersection([Default, object({ path: t.string }, { alias: t.string })]));
  const Identity: t.Mixed = t.recursion('Identity', () =>
    object(
      { name: t.string, ids: texts, version: t.number },
      {
        last: t.number,
        dropped: t.number,
        mayBeDropped: t.boolean,
        defaults: t.array(Default),
        fields: t.array(Identity),
        plainNotes,
      },
    ),
  );
  const Version = object(
    { version: t.number, since: t.number, resultIds: Ids, ids: Ids },
    { primaryKey: texts, bare: t.boolean },
  );
  const definitions = t.array(t.tuple([t.string, t.number]));
  const roots = t.array(t.intersection([Identity, t.type({ definitions, versions: t.array(Version) })]));
  const handlers = t.array(t.tuple([t.string, t.string]));
  const releases = t.array(
    object(
      { schema: t.string },
      { options: t.string, number: t.number, isInferred: t.boolean, ids: SchemaIds, handlers, awaited: handlers },
    ),
  );
  return t.type({
    releases,
    tables: roots,
    events: roots,
    merges: t.number,
    needsIds: t.boolean,
    ids: SchemaIds,
    release: t.number,
  });
}
