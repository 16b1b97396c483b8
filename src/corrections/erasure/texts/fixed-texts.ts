import type { Shape } from '../../../codecs/shapes/shape.js';
import { partsOf } from '../../../codecs/shapes/shape-parts.js';

/** The strings that a schema dictates (field names and literals), which an erasure never replaces. */
export interface FixedTexts {
  /** Whether a property name is a schema field, as opposed to a map key, which may contain personal data. */
  readonly isField: (name: string) => boolean;
  readonly literals: ReadonlySet<string>;
}

export const WITHOUT_CODEC: FixedTexts = {
  isField: (name) => /^[\p{L}_$][\p{L}\p{N}_$]*$/u.test(name),
  literals: new Set(),
};

const known = new WeakMap<Shape, FixedTexts>();

export function fixedTextsOf(shape: Shape): FixedTexts {
  let fixed = known.get(shape);
  if (fixed !== undefined) return fixed;
  const parts = [...partsOf(shape)];
  const names = new Set(parts.flatMap((one) => (one.kind === 'record' ? one.fields.map(({ name }) => name) : [])));
  const values = parts.flatMap((one) => (one.kind === 'enum' ? one.values : []));
  fixed = {
    isField: parts.some(({ kind }) => kind === 'map') ? (name) => names.has(name) : WITHOUT_CODEC.isField,
    literals: new Set(values.filter((value) => typeof value === 'string')),
  };
  known.set(shape, fixed);
  return fixed;
}
