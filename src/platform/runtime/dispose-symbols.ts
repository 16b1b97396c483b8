/**
 * Defines `Symbol.dispose` and `Symbol.asyncDispose` where they are missing, as in WebKit. The code that TypeScript
 * emits for `using` needs the globals. That of esbuild, Babel and Oxc falls back to the same registered symbols.
 */
export function defineDisposeSymbols(): void {
  for (const name of ['dispose', 'asyncDispose']) {
    if (name in Symbol) continue;
    // This does not throw if `Symbol` is frozen, and a later polyfill can still assign the property.
    Reflect.defineProperty(Symbol, name, { value: Symbol.for(`Symbol.${name}`), writable: true, configurable: true });
  }
}
