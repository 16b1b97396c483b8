// The memory that a server holds for its users, in estimated bytes. Whatever grows with a request is a charge: a
// partial result, a subscription, a past state, pinned history, an answer that the client has yet to read. Measuring
// the heap would be more exact than these estimates, but would not tell which user is responsible.
//
// Invariants:
// - A charge counts once for the process, and once for each user who has a request among its holders. Without holders,
//   it counts for nobody.
// - When a call returns, no user is above `memoryPerUser`, and the process is not above `memoryPerProcess`.
// - To keep that so, a charge is refused to a user: the charge that has grown if its user is above the limit, and
//   otherwise one of the user who takes most. That user's holders are aborted, and others keep what they share.

import { limitExceeded, type ProblemError } from '../http/problems.js';
import type { Limits } from '../limits.js';

/** A request for which memory is held. */
export interface Holder {
  readonly userId: string;
  abort(reason: ProblemError): void;
}

interface Usage {
  bytes: number;
  readonly charges: Set<Charge>;
}

/** Called when a charge is refused, with the holders that were removed from it. */
type OnRefused = (error: ProblemError, holders: Iterable<Holder>) => void;

export class MemoryAccount {
  bytes = 0;
  readonly #limits: Limits;
  readonly #users = new Map<string, Usage>();

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  /** @param onRefused is called in place of aborting the holders, if they are all of one user */
  charge(onRefused?: OnRefused): Charge {
    return new Charge(this, onRefused);
  }

  /** For `Charge`: changes what a charge counts for a user. */
  count(user: string, charge: Charge, bytes: number, isHeld: boolean): void {
    const usage = this.#users.get(user) ?? { bytes: 0, charges: new Set() };
    usage.bytes += bytes;
    usage.charges[isHeld ? 'add' : 'delete'](charge);
    if (usage.charges.size === 0) this.#users.delete(user);
    else this.#users.set(user, usage);
  }

  /** For `Charge`: refuses charges until the limits hold again, after one has grown for some users. */
  enforce(grown: Charge, users: Iterable<string>): void {
    for (const user of users)
      if ((this.#users.get(user)?.bytes ?? 0) > this.#limits.memoryPerUser) this.#refuse(grown, user, 'memoryPerUser');
    while (this.bytes > this.#limits.memoryPerProcess) {
      const [user, { charges }] = largest(this.#users, ([, { bytes }]) => bytes);
      this.#refuse(charges.has(grown) ? grown : largest(charges, ({ bytes }) => bytes), user, 'memoryPerProcess');
    }
  }

  /** Refuses a charge to a user. Sets `retryAfter`, unless the request alone exceeds the limit. */
  #refuse(charge: Charge, user: string, limit: 'memoryPerUser' | 'memoryPerProcess'): void {
    const [holder] = charge.holdersOf(user);
    let ownBytes = 0;
    for (const one of this.#users.get(user)!.charges) if (one.holdersOf(user).has(holder!)) ownBytes += one.bytes;
    charge.refuse(user, limitExceeded(this.#limits, limit, ownBytes > this.#limits[limit] ? undefined : 1));
  }
}

export class Charge {
  #bytes = 0;
  readonly #account: MemoryAccount;
  readonly #onRefused: OnRefused | undefined;
  /** By user. */
  readonly #holders = new Map<string, Set<Holder>>();
  /** Set once the charge has been refused to its last user. */
  #refusal: ProblemError | undefined;

  constructor(account: MemoryAccount, onRefused: OnRefused | undefined) {
    this.#account = account;
    this.#onRefused = onRefused;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get holders(): Holder[] {
    return [...this.#holders.values()].flatMap((holders) => [...holders]);
  }

  get isHeld(): boolean {
    return this.#holders.size > 0;
  }

  holdersOf(user: string): ReadonlySet<Holder> {
    return this.#holders.get(user) ?? new Set();
  }

  /** Adds a holder to the charge. The holder may be refused immediately. */
  share(holder: Holder): this {
    const { userId } = holder;
    if (this.#holders.get(userId)?.add(holder) !== undefined) return this;
    if (!this.isHeld) this.#account.bytes += this.#bytes;
    this.#holders.set(userId, new Set([holder]));
    this.#account.count(userId, this, this.#bytes, true);
    this.#account.enforce(this, [userId]);
    return this;
  }

  unshare(holder: Holder): void {
    const holders = this.#holders.get(holder.userId);
    if (holders?.delete(holder) === true && holders.size === 0) this.#remove(holder.userId);
  }

  /** Adds bytes, or removes them if they are negative. @throws `ProblemError` if it grows and has been refused */
  add(bytes: number): void {
    this.#bytes += bytes;
    if (this.isHeld) this.#account.bytes += bytes;
    for (const user of this.#holders.keys()) this.#account.count(user, this, bytes, true);
    if (bytes <= 0) return;
    this.#account.enforce(this, this.#holders.keys());
    if (this.#refusal !== undefined) throw this.#refusal;
  }

  /** @throws as `add` */
  resize(bytes: number): void {
    this.add(bytes - this.#bytes);
  }

  release(): void {
    for (const user of this.#holders.keys()) this.#remove(user);
  }

  [Symbol.dispose](): void {
    this.release();
  }

  /** Refuses a user's holders of this charge. `MemoryAccount` calls it. */
  refuse(user: string, error: ProblemError): void {
    const holders = this.#holders.get(user);
    if (holders === undefined) return;
    this.#remove(user);
    if (!this.isHeld) this.#refusal = error;
    if (!this.isHeld && this.#onRefused !== undefined) this.#onRefused(error, holders);
    else for (const holder of holders) holder.abort(error);
  }

  #remove(user: string): void {
    this.#holders.delete(user);
    this.#account.count(user, this, -this.#bytes, false);
    if (!this.isHeld) this.#account.bytes -= this.#bytes;
  }
}

function largest<A>(items: Iterable<A>, sizeOf: (item: A) => number): A {
  return [...items].reduce((best, item) => (sizeOf(item) > sizeOf(best) ? item : best));
}
