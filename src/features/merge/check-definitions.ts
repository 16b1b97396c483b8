import { shapeToJson } from '../../codecs/shapes/shape-json.js';
import { upgradesIn, upgradeStatus } from '../../log/system-catalog/upgrade-progress.js';
import { MemoirError, type ErrorFields } from '../../platform/errors.js';
import type { EventParts } from '../events/events-feature.js';
import type { ForkChanges, ForkLink } from './fork-link.js';

/** Refuses data that would mean something else under the parent's definitions. @throws `SchemaIncompatible` */
export function checkDefinitions(
  { parent, parts }: ForkLink<EventParts>,
  { changes, events, sequences }: ForkChanges,
): void {
  for (const table of new Set(changes.map((change) => change.table)))
    if (tableVersion(parent, table) !== tableVersion(parts, table))
      throw refusal(`defines the table ${table} otherwise`, { table });
  for (const event of new Set(events.map(({ type }) => type)))
    if (eventVersion(parent, event) !== eventVersion(parts, event))
      throw refusal(`defines the event ${event} otherwise`, { event });
  // Refuse upgrades that only the fork has run: the parent would run them again, on the upgraded rows.
  for (const name of upgradesIn(new Map(sequences)))
    if (upgradeStatus(parent.pending.sequences, name) === undefined) throw refusal(`has run the upgrade ${name}`);
}

function tableVersion({ engine, settings }: EventParts, name: string): string | undefined {
  const definition = engine.tables.get(name)?.definition;
  if (definition === undefined) return undefined;
  const version = definition.history?.().version;
  return JSON.stringify([
    shapeToJson(definition.shape),
    definition.primaryKey,
    version,
    settings.derivedTables.has(name),
  ]);
}

function eventVersion({ settings }: EventParts, type: string): string | undefined {
  const definition = settings.events.get(type);
  return definition && JSON.stringify([shapeToJson(definition.shape), definition.migrations.length]);
}

function refusal(cause: string, fields: ErrorFields = {}): MemoirError {
  const reason = `the fork ${cause}`;
  const message = `${reason}, so it cannot be merged: open the parent with the same definitions, and fork again`;
  return new MemoirError('SchemaIncompatible', message, { ...fields, reasons: [reason] });
}
