import { tupleOf, type AnyBatch } from '../../log/batch.js';
import type { LogEntry } from '../../log/byte-log.js';
import type { Indexer } from '../../log/stored/indexed-log.js';
import { MemoirError } from '../../platform/errors.js';
import type { FullParts } from '../full-parts.js';
import type { EntryDecoders } from './entry-decoders.js';
import { allMigrationsId, collectKeys, collectTableKeys, migrationId, rowKey, UNMIGRATED_KEY } from './index-keys.js';

/** @param mayBeErased whether the log may have erased values of a batch that are still in memory */
export function batchIndexer(
  { log, settings }: FullParts,
  decoders: () => EntryDecoders,
  mayBeErased: (offset: number) => boolean,
): Indexer {
  /** The batch in memory, if it matches the stored entry. */
  const inMemory = ({ offset, schema }: Omit<LogEntry, 'body'>): AnyBatch | undefined =>
    !mayBeErased(offset) && decoders().schemaOf(schema).isCurrent ? log.find(offset) : undefined;
  const asWritten = (entry: LogEntry): AnyBatch => inMemory(entry) ?? decoders().decodeAsWritten(entry);
  return {
    written: {
      id: '',
      collect(entry, add, addTable) {
        const batch = asWritten(entry);
        collectKeys(batch, add);
        collectTableKeys(batch, addTable);
      },
      collectFromMemory(entry, add) {
        const batch = inMemory(entry);
        if (batch === undefined) return false;
        collectKeys(batch, add);
        collectTableKeys(batch, add);
        return true;
      },
    },
    tables: { id: 'tables-1', collect: (entry, add) => collectTableKeys(asWritten(entry), add) },
    migrated(schema) {
      const id = migrationId(decoders().schemaOf(schema).tables);
      return id === undefined ? undefined : { id, collect: (entry, add) => collectChanged(decoders(), entry, add) };
    },
    allMigrated: () => ({
      id: allMigrationsId(decoders().current),
      collect(entry, add) {
        const { tables } = decoders().schemaOf(entry.schema);
        if ([...tables.values()].some(({ steps }) => steps.length > 0)) collectChanged(decoders(), entry, add);
      },
    }),
    onError(error) {
      // The folder of a node can get batches of a newer release before its store has loaded them.
      if (!(error instanceof MemoirError) || error.reason !== 'ReleaseTooOld') settings.onError(error);
    },
  };
}

/** Collects the keys that rows have only after their migration. Most steps leave keys as they are. */
function collectChanged(decoders: EntryDecoders, entry: LogEntry, add: (key: number) => void): void {
  const { tables } = decoders.schemaOf(entry.schema);
  const written = new Set(decoders.decodeAsWritten(entry).changes.map(({ table, key }) => rowKey(table, tupleOf(key))));
  try {
    for (const { table, key } of decoders.decode(entry).changes) {
      const migrated = rowKey(tables.get(table)!.names[0]!, tupleOf(key));
      if (!written.has(migrated)) add(migrated);
    }
  } catch (error) {
    if (!(error instanceof MemoirError) || error.code !== 'SchemaIncompatible') throw error;
    add(UNMIGRATED_KEY);
  }
}
