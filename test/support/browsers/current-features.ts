import { transform } from 'esbuild';

/** Debian's WebKitGTK 2.50 is older than the current Safari, which has these features. */
const MISSING_IN_WEBKIT = `{
  for (const name of ['dispose', 'asyncDispose']) Symbol[name] ??= Symbol(name);
  for (const { prototype } of [Map, WeakMap])
    prototype.getOrInsertComputed ??= function (key, create) {
      if (!this.has(key)) this.set(key, create(key));
      return this.get(key);
    };
}
`;

/** Lets a page's script run in each browser of the tests: adds what WebKitGTK lacks, and compiles `using`. */
export async function withCurrentFeatures(script: string): Promise<string> {
  const { code } = await transform(script, { supported: { using: false } });
  return MISSING_IN_WEBKIT + code;
}
