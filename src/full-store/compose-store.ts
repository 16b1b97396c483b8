import type { NamedConsumers } from '../features/consumers/named-consumers.js';
import { DurableStore, type DurableStoreParts } from './durable-store.js';
import { OutboxProcessor } from '../features/effects/outbox-processor.js';
import type { FullParts } from './full-parts.js';
import { followStore } from './projected/follow-store.js';
import type { OlderBatches } from '../features/projections/refolded-batches.js';
import { ReadableStore } from './readable-store.js';
import { WritableStore } from './writable-store.js';
import type { DurableWriter } from './writers/durable-writer.js';
import type { StoreWriter } from '../store/store-writer.js';
import { SyncWriter } from './writers/sync-writer.js';
import type { MemoryWriter } from './writers/memory-writer.js';

/** Makes a store that commits to memory. */
export function memoryStore(parts: FullParts, writer: MemoryWriter): WritableStore {
  parts.settings.constraints.enforceIn(parts.engine);
  const effects = startEffects(parts, writer);
  return new WritableStore({ parts, writer, effects, project: (...given) => followStore(parts, writer, ...given) });
}

/** Makes a store that commits to a log outside the process. */
export function durableStore(
  parts: FullParts,
  writer: DurableWriter | SyncWriter,
  consumers: NamedConsumers | undefined,
): DurableStore {
  parts.settings.constraints.enforceIn(parts.engine);
  const effects = startEffects(parts, writer);
  const project: DurableStoreParts['project'] = (...given) => followStore(parts, writer, ...given);
  const isSync = writer instanceof SyncWriter;
  return new DurableStore({ parts, writer, consumers, effects, project, isSync });
}

/** @param isActive false if another process runs the effects for now */
export function startEffects(
  parts: FullParts,
  writer: Pick<StoreWriter, 'commit'>,
  isActive = true,
): OutboxProcessor | undefined {
  const processor = parts.outbox && new OutboxProcessor(parts, parts.outbox, writer);
  processor?.setActive(isActive);
  return processor;
}

/** Makes a store that only reads from these parts. Its batches come from elsewhere. */
export function readOnlyStore(
  parts: FullParts,
  close: () => void | Promise<void>,
  older?: OlderBatches,
): ReadableStore {
  return new ReadableStore({ parts, close, project: (...given) => followStore(parts, older, ...given) });
}
