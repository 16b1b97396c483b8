import type { ZodNode } from '../zod.js';
import { UnsupportedSchema, type Scope } from './scope.js';

/** The checks of a node. A format, such as `z.email()`, is its own first check. */
export function checksOf(node: ZodNode): readonly ZodNode[] {
  const { check, checks = [] } = node._zod.def;
  return check === undefined ? checks : [node, ...checks];
}

/** Returns a condition on `item` that is true only if the check accepts it and leaves it unchanged. */
export function codeOfCheck(check: ZodNode, scope: Scope): string {
  const { def } = check._zod;
  const orEqual = def.inclusive === true ? '=' : '';
  const askZod = (): string => `${scope.constant(passes)}(${scope.constant(check._zod)}, item)`;
  switch (def.check) {
    case 'less_than':
      return `item <${orEqual} ${scope.constant(def.value)}`;
    case 'greater_than':
      return `item >${orEqual} ${scope.constant(def.value)}`;
    // Zod 4.0 counts the UTF-16 units of a string, and 4.6 its code points, each of which has one or two units.
    case 'max_length':
      return `(item.length <= ${scope.constant(def.maximum)} || ${askZod()})`;
    case 'min_length':
      return `(item.length >= ${scope.constant(2 * def.minimum)} || ${askZod()})`;
    case 'number_format':
      return def.format === 'safeint' ? 'Number.isSafeInteger(item)' : askZod();
    case 'length_equals':
    case 'multiple_of':
    case 'bigint_format':
      return askZod();
    case 'string_format':
      // The `fn` of `z.stringFormat` is a refinement.
      if (def.fn !== undefined) throw new UnsupportedSchema();
      return askZod();
    default:
      throw new UnsupportedSchema();
  }
}

/** Runs one of Zod's own checks. It may replace the value: `z.url()` trims it. */
function passes(check: ZodNode['_zod'], value: unknown): boolean {
  const payload = { value, issues: [] };
  return check.check(payload) === undefined && payload.issues.length === 0 && payload.value === value;
}
