import { shapeOf } from '../../codecs/shapes/shape-from-codec.js';
import type { Shape } from '../../codecs/shapes/shape.js';
import { declaredCodec } from '../../codecs/standard-schema/read-schema.js';
import type { StandardSchema } from '../../codecs/standard-schema/standard-schema.js';
import type { Structure } from '../../codecs/standard-schema/structural-codecs.js';
import { tagged, type Codec } from '../../codecs/values/codec.js';

/** The shape of a command's input, or `plain` if it has none, which is allowed outside a state machine. */
export function shapeOfInput(codec: Codec): Shape {
  try {
    return shapeOf(codec);
  } catch {
    return { kind: 'plain' };
  }
}

/** All fields that a schema names, also in what is stored as plain data. Only for finding paths: it encodes nothing. */
export function declaredShape(codec: Codec, schema: StandardSchema | undefined, side?: 'input'): Shape {
  const names = new Map<Codec, string>();
  function outline(one: Structure): Shape {
    if (names.has(one)) return { kind: 'ref', name: names.get(one)! };
    const { props, types = [], type, codomain }: Partial<Structure> = tagged(one) ? one : {};
    if (!props && !type && !codomain && types.length === 0) {
      const leaf = shapeOfInput(one);
      return leaf.kind === 'enum' ? { kind: 'null' } : leaf; // the name of an enum might hide another
    }
    const name = `#${names.size}`;
    names.set(one, name);
    if (!props) {
      // Paths pass through lists, unions and intersections as they do through a tuple, which can also be referred to.
      const items = (type ? [type] : types).map(outline);
      return { kind: 'tuple', name, items: codomain ? [{ kind: 'map', item: outline(codomain) }] : items };
    }
    const fields = Object.entries(props).map(([key, field]) => ({ name: key, shape: outline(field), optional: true }));
    return { kind: 'record', name, fields };
  }
  return { kind: 'union', branches: [shapeOfInput(codec), outline(schema ? declaredCodec(schema, side) : codec)] };
}
