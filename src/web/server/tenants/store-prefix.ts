import { invalidOption } from '../limits.js';

const PLACEHOLDER = /^\{\w+\}$/;

/** The option `prefix`, in which a placeholder such as `{store}` stands for any one segment of a path. */
export class StorePrefix {
  readonly #segments: readonly string[];

  /** @throws `DefinitionInvalid` */
  constructor(prefix = '') {
    if (typeof prefix !== 'string' || !/^(\/([^/?#{}]*|\{\w+\}))*$/.test(prefix))
      throw invalidOption('prefix', `must be a path such as /api or /teams/{store}, got ${prefix}`);
    this.#segments = prefix.replace(/\/$/, '').split('/');
  }

  /** Puts the placeholders in place of their values, so that a `Router` finds the prefix. */
  generalize(target: string): string {
    return segmentsOf(target)
      .map((segment, i) => (PLACEHOLDER.test(this.#segments[i] ?? '') ? this.#segments[i] : segment))
      .join('/');
  }

  /** The value of `{store}`, percent-encoded. */
  storeIn(target: string): string | undefined {
    const index = this.#segments.indexOf('{store}');
    return index < 0 ? undefined : segmentsOf(target)[index];
  }

  /** The part of a handler's path that comes before the prefix. The path may have the prefix, or its beginning. */
  mountOf(path: string): string {
    const whole = path.replace(/\/$/, '').replaceAll('%7B', '{').replaceAll('%7D', '}');
    const beginnings = this.#segments.map((_, i) => this.#segments.slice(0, i + 1).join('/'));
    return whole.slice(0, whole.length - beginnings.findLast((one) => whole.endsWith(one))!.length);
  }
}

function segmentsOf(target: string): readonly string[] {
  return target.split('?', 1)[0]!.split('/');
}
