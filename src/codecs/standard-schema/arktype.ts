import type { JsonNode } from './json-schema.js';

/** What ArkType passes to `fallback` for a type that JSON Schema cannot express. */
interface Inexpressible {
  readonly code: string;
  /** The JSON Schema of the rest of the type. */
  readonly base: JsonNode;
  readonly domain?: string;
  readonly proto?: { readonly name: string };
  readonly unit?: unknown;
}

/** Makes ArkType name Dates, bigints and bytes in its JSON Schema, as types that `scalar` knows. */
export const ARKTYPE_OPTIONS = {
  fallback({ code, base, domain, proto, unit }: Inexpressible): JsonNode {
    if (code === 'unit') return { enum: [unit] };
    return { ...base, type: code === 'date' ? code : (domain ?? proto?.name ?? base.type) };
  },
};
