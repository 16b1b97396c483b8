import { Cancellation } from '../../platform/async/abort.js';
import type { ConsumerPosition } from '../../log/byte-log.js';
import { removedError } from './consumer-errors.js';
import type { ConsumerClaim, ConsumerTerm } from './consumer-registry.js';
import { NamedConsumer, type NamedConsumerParts, type Readers } from './named-consumer.js';

interface Saver {
  saveLater(): void;
  save(): Promise<void>;
}

/** Claims a consumer that only this process can use, after its `begin`. Each edit by an operator starts a new term. */
export function localClaim(consumer: NamedConsumer, saver: Saver, onRelease?: () => void): ConsumerClaim {
  let ending = new Cancellation();
  let next: ConsumerTerm | Error | undefined = localTerm(consumer, saver, ending);
  consumer.interrupt = (isRemoved) => {
    const ended = ending;
    ending = new Cancellation();
    next = isRemoved ? removedError(consumer.position.name) : localTerm(consumer, saver, ending);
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

function localTerm(consumer: NamedConsumer, saver: Saver, ending: Cancellation): ConsumerTerm {
  const { readers } = consumer;
  const { epoch } = readers;
  return {
    start: consumer.storedPosition,
    ending,
    isFresh: true,
    renew: () => Promise.resolve(),
    advance(offset, checkpoint) {
      if (readers.epoch !== epoch) return;
      consumer.advance(offset);
      consumer.checkpoint = checkpoint;
      saver.saveLater();
    },
    reportLateAck() {
      if (readers.epoch === epoch) return;
      readers.lateAcks++;
      saver.saveLater();
      readers.onLateAck?.();
    },
    get lateAcks() {
      return readers.lateAcks;
    },
    watchLateAcks: (act) => void (readers.onLateAck = act),
    save: () => saver.save(),
    stepDown: () => undefined,
  };
}

/** Claims a consumer whose position is not stored. Until it is released, it pins batches within its limit. */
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
