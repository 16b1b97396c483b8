import { isObject } from '../values/codec.js';
import type { StandardSchema } from './standard-schema.js';
import { KEEPS_TYPE } from './valibot.js';

type Node = Readonly<Record<string, unknown>>;

/** Whether a schema may refuse its own output. True also for a library whose schemas cannot be looked into. */
export function mayTransform(schema: StandardSchema): boolean {
  const { vendor } = schema['~standard'];
  if (vendor === 'arktype') return JSON.stringify(Reflect.get(schema, 'json') ?? 'morphs').includes('"morphs"');
  if (!('_zod' in schema) && vendor !== 'valibot') return true;
  const nodes = new Set<Node>([schema as never]);
  for (const given of nodes) {
    const node = (given['_zod'] as { def: Node } | undefined)?.def ?? given;
    if (isTransform(node) || nodes.size > NODES_MAX) return true;
    for (const [name, part] of Object.entries(node))
      if (isObject(part) && name !== '~standard') nodes.add(part as Node);
    if (node['type'] === 'lazy') nodes.add((node['getter'] as () => Node)());
  }
  return false;
}

/** Returns the field schemas of a Zod or Valibot object. Empty for other schemas, and for an object with a `pipe`. */
export function fieldsOf(schema: StandardSchema): Readonly<Record<string, StandardSchema>> {
  const node = (Reflect.get(schema, '_zod') as { def: Node } | undefined)?.def ?? (schema as unknown as Node);
  const isObjectNode = /^(strict_)?object$/.test(String(node['type'])) && node['pipe'] === undefined;
  return isObjectNode ? ((node['shape'] ?? node['entries'] ?? {}) as Record<string, StandardSchema>) : {};
}

/** Limits the traversal, because a recursive schema may create new nodes forever. */
const NODES_MAX = 100_000;

/** True if a node may reject its own output. A Zod codec is a pipe with `transform`; Valibot lists steps in `pipe`. */
function isTransform({ type, transform, checks, pipe }: Node): boolean {
  if (type === 'transform' || (type === 'pipe' && transform !== undefined)) return true;
  const steps = checks ?? pipe;
  if (!Array.isArray(steps)) return false;
  const kinds = (steps as Node[]).map(kindOfStep);
  return kinds.includes('transform') || (kinds.includes('check') && kinds.lastIndexOf('tidy') > kinds.indexOf('check'));
}

/** Classifies a step. `tidy` steps such as `trim` accept their own output, so they are safe before any check. */
function kindOfStep(step: Node): 'transform' | 'tidy' | 'check' | undefined {
  const zod = step['_zod'] as { def: Node } | undefined;
  if (zod !== undefined) return zod.def['check'] === 'overwrite' ? 'tidy' : 'check';
  if (step['kind'] !== 'transformation') return step['kind'] === 'validation' ? 'check' : undefined;
  return KEEPS_TYPE.test(String(step['type'])) ? 'tidy' : 'transform';
}
