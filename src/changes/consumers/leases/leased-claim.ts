import type { ConsumerClaim, ConsumerTerm } from '../consumer-registry.js';
import type { ConsumerLease, Term } from './consumer-lease.js';
import type { CurrentHistory } from './current-history.js';

export interface LeasedClaimParts {
  readonly history: CurrentHistory;
  readonly lease: ConsumerLease;
  /** Resolves when the store has all batches that were appended before the call. */
  readonly sync: () => Promise<void>;
  /** Writes the lease and the position, even after the lease has ended. Resolves to false on failure. */
  readonly save: () => Promise<boolean>;
}

/** A reader's claim to a consumer name on a shared log. Each period of holding the lease is one term. */
export function leasedClaim(parts: LeasedClaimParts): ConsumerClaim {
  const { history, lease, sync, save } = parts;
  return {
    async nextTerm() {
      while (!lease.isEnded) {
        const { term } = lease;
        // The previous owner may have seen a restore that this process has not.
        if (term !== undefined && !history.has(term.start)) await sync();
        if (term?.ending.aborted === false) return termOf(term, parts);
        await lease.nextChange();
      }
      if (lease.failure !== undefined) throw lease.failure;
      return undefined;
    },
    release() {
      if (lease.isEnded) return;
      lease.end();
      void save();
    },
  };
}

function termOf(term: Term, { history, lease, save }: LeasedClaimParts): ConsumerTerm {
  const { start, ending } = term;
  return {
    start: history.isInGeneration(start) ? start : { ...start, status: 'invalid' },
    ending,
    get isFresh() {
      return lease.isFresh;
    },
    async renew() {
      void save();
      await lease.nextChange();
    },
    advance(offset, checkpoint) {
      term.progress = { ...history.at(offset), checkpoint };
      if (!lease.isEnded) return;
      lease.lateProgress = term.progress;
      void save();
    },
    reportLateAck() {
      lease.reportLateAck();
      void save();
    },
    get lateAcks() {
      return lease.storedLateAcks;
    },
    watchLateAcks: (act) => void (lease.onAccepted = act),
    async save() {
      // If the save fails, wait: the store reports the failure and retries automatically.
      if (!(await save()) && !ending.aborted) await lease.nextChange();
    },
    stepDown() {
      lease.stepDown();
      void save();
    },
  };
}
