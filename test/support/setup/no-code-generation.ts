/**
 * Checks that the tests of the `csp` project run without code generation from strings, as on a page with a strict
 * Content Security Policy.
 */
// oxlint-disable-next-line no-eval, typescript/no-implied-eval -- they must fail
for (const compile of [() => new Function('return 1'), () => (0, eval)('1')]) {
  let refused = false;
  try {
    compile();
  } catch (error) {
    refused = error instanceof EvalError;
  }
  if (!refused)
    throw new Error('code generation from strings is allowed: pass --disallow-code-generation-from-strings to Node');
}
