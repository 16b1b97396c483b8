import { countOf } from '../output/log-facts.js';

/** A problem or a warning, and the stores that have it. */
export interface Finding {
  readonly message: string;
  readonly count: number;
  /** The first few. */
  readonly stores: readonly string[];
}

const NAMES_MAX = 3;
/** Messages can name keys, so that each store has its own. */
const MESSAGES_MAX = 50;
const OTHERS = 'others, which --store shows';

/** Groups the messages of many stores, in bounded memory. */
export class Findings {
  readonly #byPattern = new Map<string, Finding>();

  get all(): readonly Finding[] {
    return [...this.#byPattern.values()];
  }

  /** Call once for each store. Messages that differ only in counts are one, with N in their place. */
  add(store: string, messages: readonly string[]): void {
    const seen = new Set<string>();
    for (const given of messages) {
      const isFull = this.#byPattern.size >= MESSAGES_MAX && !this.#byPattern.has(patternOf(given));
      const own = isFull ? OTHERS : given;
      const pattern = patternOf(own);
      if (seen.has(pattern)) continue;
      seen.add(pattern);
      const { message, count, stores } = this.#byPattern.get(pattern) ?? { message: own, count: 0, stores: [] };
      this.#byPattern.set(pattern, {
        message: message === own ? own : pattern,
        count: count + 1,
        stores: [...stores, store].slice(0, NAMES_MAX),
      });
    }
  }
}

function patternOf(message: string): string {
  return message.replace(/\b\d+(?= (?:rows?|more)\b)/g, 'N');
}

export function findingText({ message, count, stores }: Finding): string {
  return `${countOf(count, 'store')} (${stores.join(', ')}${count > stores.length ? ', …' : ''}): ${message}`;
}
