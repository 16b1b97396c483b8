// Lets the built files run where `Symbol.dispose` and `Symbol.asyncDispose` do not exist, without changing `Symbol`.

/**
 * If the host lacks a symbol, its replacement is the registered symbol that a `using` declaration looks for after
 * esbuild, Vite or Babel has compiled it. So both memoir's declarations and the user's find the methods.
 */
const withFallback = (name) => [`Symbol.${name}`, `(Symbol.${name} ?? Symbol.for('Symbol.${name}'))`];

const DISPOSE_KEY = /\[Symbol\.(dispose|asyncDispose)\b/;

/** Rewrites `class A {}` as a call that is marked as pure. Each line keeps its number, so the source map still fits. */
function markAsPure(code, { id, start, end }) {
  const call = `const ${id.name} = /* @__PURE__ */ (() => ${code.slice(start, end)})();`;
  return code.slice(0, start) + call + code.slice(end);
}

export const disposeSymbols = {
  name: 'dispose-symbols',
  config: () => ({ define: Object.fromEntries(['dispose', 'asyncDispose'].map(withFallback)) }),
  // A user's bundler assumes that a method's key with a fallback has side effects, and would keep each unused class.
  transform: {
    order: 'post',
    filter: { code: DISPOSE_KEY },
    handler(code) {
      const classes = this.parse(code)
        .body.map((statement) => statement.declaration ?? statement)
        .filter(({ type, start, end }) => type === 'ClassDeclaration' && DISPOSE_KEY.test(code.slice(start, end)));
      return { code: classes.reduceRight(markAsPure, code), map: null };
    },
  },
};
