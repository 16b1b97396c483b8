// The mirrors that keep events which the log has dropped. An erasure's batch does not say what it has erased, so only
// the erasing process can change these events. The log records such mirrors, so that an erasure notices a missing one.

import type { AnyBatch } from '../../../log/batch.js';
import { keepingMirrorsIn, recordMirror } from '../../../log/system-catalog/mirrors.js';
import type { ErasureParts } from '../erasure-parts.js';

/** Gets a batch with one event, and returns the same batch if nothing changes. */
export type RedactEvent = (batch: AnyBatch) => AnyBatch;

/** A mirror, as an erasure sees it. */
export interface ErasableMirror {
  readonly name: string;
  /** Undefined if it neither adds nor deletes events, but may have kept some earlier. */
  readonly keepsEvents: boolean | undefined;
  readonly isClosed: () => boolean;
  /** Rejects if the mirror is closed, or cannot use its database. @param isErasure false for a search */
  readonly redactEvents: (redact: RedactEvent, isErasure: boolean) => Promise<void>;
}

const mirrors = new WeakMap<ErasureParts, readonly ErasableMirror[]>();

/** A closed mirror stays until another one has its name, since its database still has the events. */
export function addMirror(parts: ErasureParts, mirror: ErasableMirror): void {
  const known = mirrors.get(parts);
  mirrors.set(parts, [...(known ?? []).filter(({ name, isClosed }) => name !== mirror.name || !isClosed()), mirror]);
  // The batches of a state machine must not depend on what runs in one of its processes.
  if (known !== undefined || parts.settings.machine !== undefined) return;
  parts.transactions.hooks.add('stamp', (tx) => {
    const all = mirrors.get(parts)!;
    for (const { name, keepsEvents } of all)
      if (keepsEvents !== undefined)
        recordMirror(
          tx,
          name,
          all.some((one) => one.name === name && one.keepsEvents),
        );
  });
}

/** The mirrors that an erasure must reach. */
export function keepingMirrors(parts: ErasureParts): readonly ErasableMirror[] {
  const all = mirrors.get(parts) ?? [];
  const recorded = parts.settings.machine === undefined ? keepingMirrorsIn(parts.metadata.sequences) : [];
  const missing = recorded.filter((name) => parts.retained.retainedFrom > 1 && !all.some((one) => one.name === name));
  return [
    ...all.filter(({ name, keepsEvents }) => keepsEvents ?? recorded.includes(name)),
    ...missing.map(missingMirror),
  ];
}

function missingMirror(name: string): ErasableMirror {
  const redactEvents = (): Promise<never> => Promise.reject(new Error('the mirror does not run in this process'));
  return { name, keepsEvents: true, isClosed: () => true, redactEvents };
}
