import { Cancellation } from '../../platform/async/abort.js';
import type { ConsumerPosition } from '../../log/byte-log.js';
import { removedError } from './consumer-errors.js';
import type { ConsumerClaim, ConsumerTerm } from './consumer-registry.js';
import { NamedConsumer, type NamedConsumerParts, type Readers } from './named-consumer.js';

interface LocalStorage {
  saveLater(): void;
  save(): Promise<void>;
}

/** The claim to a consumer that only this process can use, and whose reader has begun. Each edit begins a term. */
export function localClaim(consumer: NamedConsumer, storage: LocalStorage, onRelease?: () => void): ConsumerClaim {
  let ending = new Cancellation();
  let next: ConsumerTerm | Error | undefined = localTerm(consumer, storage, ending);
  consumer.interrupt = (isRemoved) => {
    const ended = ending;
    ending = new Cancellation();
    next = isRemoved ? removedError(consumer.position.name) : localTerm(consumer, storage, ending);
    ended.abort();
  };
  return {
    nextTerm() {
      const term = next;
      next = undefined;
      return term instanceof Error ? Promise.reject(term) : Promise.resolve(term);
    },
    release() {
      if (ending.aborted) return;
      consumer.end();
      onRelease?.();
      ending.abort();
    },
  };
}

function localTerm(consumer: NamedConsumer, storage: LocalStorage, ending: Cancellation): ConsumerTerm {
  const { readers } = consumer;
  const { count } = readers;
  return {
    start: consumer.storedPosition,
    ending,
    isFresh: true,
    renew: () => Promise.resolve(),
    advance(offset, checkpoint) {
      if (readers.count !== count) return;
      consumer.advance(offset);
      consumer.checkpoint = checkpoint;
      storage.saveLater();
    },
    reportLateAck() {
      if (readers.count === count) return;
      readers.lateAcks++;
      storage.saveLater();
      readers.onLateAck?.();
    },
    get lateAcks() {
      return readers.lateAcks;
    },
    watchLateAcks: (act) => void (readers.onLateAck = act),
    save: () => storage.save(),
    stepDown: () => undefined,
  };
}

/** A consumer that is not stored. Until it is released, it holds batches within its limit, like one that is. */
export function temporaryClaim(parts: NamedConsumerParts, position: ConsumerPosition, readers: Readers): ConsumerClaim {
  const { onTrim } = parts.retention;
  const consumer = new NamedConsumer(parts, position, readers);
  consumer.begin(position);
  const applyLimits = (): void => void consumer.applyLimits();
  onTrim.add(applyLimits);
  return localClaim(consumer, { saveLater: () => undefined, save: () => Promise.resolve() }, () => {
    onTrim.delete(applyLimits);
    consumer.remove();
  });
}
