import { platform } from '../platform.js';

const NEW_MAX = 8;

/**
 * A set that does not keep its members in memory.
 *
 * A `WeakRef` holds its target until the current job ends (ECMAScript, AddToKeptObjects), so a loop that creates stores
 * would keep them all. New members therefore get their `WeakRef` in the next turn of the event loop. Until then, only
 * the last few are remembered, and the others must be added again.
 */
export class WeakMembers<A extends object> {
  readonly #new = new Set<A>();
  readonly #refs = new Set<WeakRef<A>>();
  readonly #refOf = new WeakMap<A, WeakRef<A>>();

  add(member: A): void {
    if (this.#refOf.has(member) || this.#new.has(member)) return;
    const [oldest] = this.#new.add(member);
    if (this.#new.size > NEW_MAX) this.#new.delete(oldest!);
    platform.after(0, this, WeakMembers.#weaken);
  }

  static readonly #weaken = <M extends object>(members: WeakMembers<M>): void => {
    for (const member of members.#new) {
      const ref = new WeakRef(member);
      members.#refs.add(ref);
      members.#refOf.set(member, ref);
    }
    members.#new.clear();
  };

  delete(member: A): void {
    this.#new.delete(member);
    this.#refs.delete(this.#refOf.get(member)!);
  }

  list(): A[] {
    const members = [...this.#new];
    for (const ref of this.#refs) {
      const member = ref.deref();
      if (member === undefined) this.#refs.delete(ref);
      else members.push(member);
    }
    return members;
  }
}
