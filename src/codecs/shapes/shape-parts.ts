import type { Shape } from './shape.js';

/** A shape, and all shapes within it. */
export function* partsOf(shape: Shape): Generator<Shape> {
  yield shape;
  if (shape.kind === 'list' || shape.kind === 'map') yield* partsOf(shape.item);
  if (shape.kind === 'record') for (const field of shape.fields) yield* partsOf(field.shape);
  if (shape.kind === 'tuple') for (const item of shape.items) yield* partsOf(item);
  if (shape.kind === 'union') for (const branch of shape.branches) yield* partsOf(branch);
}
