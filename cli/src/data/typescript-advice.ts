import { existsSync } from 'node:fs';

const TYPESCRIPT_FILE = /\.([cm]?ts|tsx)$/;

/**
 * Node only strips types, so it refuses some TypeScript that a compiler accepts. Returns a line to append to the error
 * from importing such a file, or an empty string if the error has another cause.
 */
export function typeScriptAdvice(file: string, error: unknown): string {
  if (!TYPESCRIPT_FILE.test(file) || !existsSync(file) || !(error instanceof Error)) return '';
  const rule = brokenRule(error);
  if (rule === undefined) return '';
  return `\n${rule}. Alternatively, pass the compiled file, or install tsx and set NODE_OPTIONS to "--import tsx".`;
}

function brokenRule({ code, url, message }: Error & { code?: unknown; url?: unknown }): string | undefined {
  if (code === 'ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX') return 'Use only the syntax that "erasableSyntaxOnly" allows';
  if (code === 'ERR_UNKNOWN_FILE_EXTENSION') return 'Keep the definitions and their imports in .ts or .mts files';
  if (code === 'ERR_UNSUPPORTED_NODE_MODULES_TYPE_STRIPPING') return 'Keep TypeScript files outside node_modules';
  // The error for a missing package has no URL.
  if (code === 'ERR_UNSUPPORTED_DIR_IMPORT' || (code === 'ERR_MODULE_NOT_FOUND' && url !== undefined))
    return 'Import each file by its real name, such as "./tables.ts"';
  // These errors come from V8, and have no code.
  if (message.includes('does not provide an export named')) return 'If that name is a type, use "import type"';
  if (/import statement outside a module|Unexpected token 'export'/.test(message))
    return 'Name the file .mts, or set "type" to "module" in its package.json';
  return undefined;
}
