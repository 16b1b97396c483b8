import { withCompiledZod } from '../standard-schema/compiled-zod/compile-zod.js';
import { rowBuilder } from '../values/row-builder.js';
import type { TableDefinition } from './table.js';

/**
 * Returns the definition with the generated code that its schema allows. The full store calls this, and `table` does
 * not, so that the bundles for browsers do not carry a compiler that they never run.
 */
export function withGeneratedWrites(given: TableDefinition): TableDefinition {
  const definition = withCompiledZod(given);
  const build = rowBuilder(definition.validate.rules, definition.shape);
  return build === definition.build ? definition : { ...definition, build };
}
