// Turns the definitions of a release into the options of a store.
import * as z from 'zod';

import { event, projection, table } from '../../../../src/entries/index.js';
import {
  dropListOf,
  nameOf,
  placesIn,
  retiredListOf,
  SIGNATURE,
  type Definition,
  type Release,
} from './definitions.js';
import { migrate, type BatchFacts, type Data } from './migration.js';
import type { Change, Tx } from '../harness/store-types.js';

/** What a projection keeps of each job: its key, in one version for all releases, or its row, in a version for each. */
export type Mirror = 'none' | 'keys' | 'rows';

function schemaOf({ kind, fields, values }: Definition): z.ZodType {
  if (kind === 'text') return z.string();
  if (kind === 'int') return z.int();
  if (kind === 'number') return z.number();
  if (kind === 'enum') return z.enum(values);
  const shape = fields.map((field) => [field.name, field.isOptional ? schemaOf(field).optional() : schemaOf(field)]);
  const object = z.object(Object.fromEntries(shape));
  return kind === 'list' ? z.array(object) : object;
}

function notesOf(owner: Definition) {
  const fields: Data = {};
  for (const { definition, path } of placesIn(owner)) {
    const notes: Data = {};
    if (definition.aliases.length > 0) notes['aliases'] = definition.aliases;
    if (definition.default !== undefined) notes['default'] = definition.default;
    if (Object.keys(notes).length > 0) fields[nameOf(path)] = notes;
  }
  return { aliases: owner.aliases, fields: fields as never };
}

function stepsOf({ migrations }: Definition) {
  const steps = migrations.map((one, i) => [i + 2, (data: Data, batch: BatchFacts) => migrate(one, data, batch)]);
  return Object.fromEntries(steps);
}

function personalOf({ fields }: Definition, { root }: Release): never[] {
  if (!fields.some(({ name }) => name === SIGNATURE)) return [];
  const users = root.fields.filter(({ tag }) => tag === 'users');
  return users.map(({ name }) => ({ table: name, key: () => 'k1', fields: { [SIGNATURE]: 'erased' } }) as never);
}

export function mirroredIn({ root }: Release): Definition | undefined {
  return root.fields.find(({ tag }) => tag === 'jobs');
}

export function mirrorOf(mirror: Mirror, release: Release, row: Data) {
  return { id: row['id'], json: mirror === 'rows' ? JSON.stringify({ release: release.number, row }) : '' };
}

function projectionsOf(release: Release, tables: Data, mirror: Mirror): unknown[] {
  const name = mirroredIn(release)?.name;
  if (name === undefined || mirror === 'none') return [];
  const fold = (tx: Tx, { before, after }: Change) =>
    void (after ? tx['mirror']!.put(mirrorOf(mirror, release, after)) : tx['mirror']!.delete(before!['id'] as string));
  const definition = {
    name: 'mirror',
    version: mirror === 'rows' ? release.number : 1,
    sources: { [name]: tables[name] },
    tables: { mirror: table(z.object({ id: z.string(), json: z.string() }), { primaryKey: 'id' }) },
    on: { changes: { [name]: fold } },
  };
  return [projection(definition as never)];
}

export function optionsOf(release: Release, mirror: Mirror = 'none') {
  const tables: Data = {};
  const events: Data = {};
  const steps: Data = {};
  for (const owner of release.root.fields) {
    const schema = schemaOf(owner) as never;
    if (owner.kind === 'event') {
      events[owner.name] = event(schema, {
        ...notesOf(owner),
        migrate: stepsOf(owner),
        personal: personalOf(owner, release),
      });
      continue;
    }
    tables[owner.name] = table(schema, { primaryKey: 'id', version: owner.migrations.length + 1, ...notesOf(owner) });
    if (owner.migrations.length > 0) steps[owner.name] = stepsOf(owner);
  }
  const projections = projectionsOf(release, tables, mirror);
  return {
    tables,
    events,
    migrate: steps,
    drop: dropListOf(release.root),
    retired: retiredListOf(release),
    projections,
  };
}
