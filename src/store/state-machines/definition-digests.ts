// A state machine records a digest of each definition in its log. The digests are stored data, so the way they are
// computed must not change. See src/log/format/format.md.

import type { IndexDefinition } from '../../codecs/definitions/index-definition.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import { definitionOf, type TableDefinition } from '../../codecs/definitions/table.js';
import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { definitionDigest, digestOf } from '../../codecs/schema-history/digests.js';
import { systemTable } from '../../codecs/schema/table-roles.js';
import { shapeOf } from '../../codecs/shapes/shape-from-codec.js';
import type { Codec } from '../../codecs/values/codec.js';
import type { Digests } from '../../log/system-catalog/definitions.js';
import type { ProjectionSettings } from '../../projections/projections-feature.js';
import type { EffectParts } from '../../changes/effects/effects-feature.js';
import type { EventParts } from '../../commands/events/events-feature.js';
import type { ReferenceSettings } from '../../constraints/references/references-feature.js';
import { RULES_DIGEST } from '../upgrade/recorded-rules.js';

/** What a release defines beside the options of its store. */
export interface DigestedDefinitions {
  readonly tables: Tables;
  readonly commands: Readonly<Record<string, DigestedCommand>>;
}

interface DigestedCommand {
  readonly codec: Codec;
  readonly options: {
    readonly version?: number;
    readonly upcasts?: Readonly<Record<number, { readonly codec: Codec }>>;
  };
}

type IndexFilter = (index: IndexDefinition, table: TableDefinition) => boolean;

export type DigestedSettings = (EventParts & EffectParts)['settings'] & ProjectionSettings & ReferenceSettings;

/**
 * Digests the definitions that determine the outcome of an entry, except for functions, which cannot be compared.
 *
 * @param isOfTable selects the indexes that the digest of their table covers
 */
export function digestsOf(
  { tables, commands }: DigestedDefinitions,
  settings: DigestedSettings,
  isOfTable: IndexFilter = () => true,
): Digests {
  const schema = currentSchema(settings);
  const described = new Map<string, unknown>([
    ['option.idWindow', settings.idWindow],
    [RULES_DIGEST, 1], // no release has recorded a later version
  ]);
  if (settings.streamPrefixes !== undefined) described.set('option.streamsAsState', true);
  if (settings.projectionPast !== 'recorded') described.set('option.projectionPast', settings.projectionPast);
  if (settings.rebuild === 'online') described.set('option.rebuild', true);
  for (const table of schema.tables.filter(({ name }) => Object.hasOwn(tables, name))) {
    const references = settings.references.all
      .filter((reference) => reference.table === table.name)
      .map(({ fields, target, onDelete, deferrable }) => JSON.stringify([fields, target, onDelete, deferrable]));
    const own = [
      definitionDigest(table),
      keysOf(definitionOf(table.name, tables[table.name]!), isOfTable),
      references.sort(),
    ];
    // Do not digest system tables' definitions: memoir's version can change without a new release.
    described.set(`table.${table.name}`, systemTable(table) === undefined ? own : true);
  }
  for (const event of schema.events ?? []) described.set(`event.${event.name}`, definitionDigest(event));
  for (const { name, version, tables: derived } of settings.projections) {
    const rows = [...derived].map(([table, one]) => [table, shapeDigest(one.codec), keysOf(one, isOfTable)].join());
    described.set(`projection.${name}`, [version, rows.sort()]);
  }
  for (const { name, handlers } of settings.outbox?.effects ?? [])
    described.set(`effect.${name}`, [...handlers.keys()].sort());
  for (const [name, { codec, options }] of Object.entries(commands))
    described.set(`command.${name}`, [settings.codec.name, shapeDigest(codec, options.version)]);
  return Object.fromEntries(Array.from(described, ([name, description]) => [name, numberOf(description)]));
}

/** Says in words how the definitions of a program differ from the recorded ones. */
export function differences(recorded: Digests, own: Digests): string[] {
  return Object.keys({ ...recorded, ...own })
    .filter((name) => recorded[name] !== own[name])
    .sort()
    .map((name) => {
      const change = !(name in own) ? 'is missing' : name in recorded ? 'has changed' : 'is new';
      return `the ${name.replace('.', ' ')} ${change}`;
    });
}

function keysOf(table: TableDefinition, isOfTable: IndexFilter): string {
  const all = table.indexes.filter((index) => isOfTable(index, table)).map(indexText);
  return JSON.stringify([table.primaryKey, table.expires, all.sort()]);
}

export function indexText({ name, kind, named, unique, partial, sparse, lower, skipsNull }: IndexDefinition): string {
  return JSON.stringify([name, kind, named, unique, partial, sparse, lower, skipsNull ?? false]);
}

function shapeDigest(codec: Codec, version = 1): string {
  return definitionDigest({ name: '', version, row: shapeOf(codec) });
}

/** Hashes a description to a positive number of 48 bits. */
export function numberOf(description: unknown): number {
  return Number.parseInt(digestOf(JSON.stringify(description)).slice(0, 12), 16) + 1;
}
