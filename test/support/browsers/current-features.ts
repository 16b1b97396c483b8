/** Debian's WebKitGTK 2.50 is older than Safari 26.2, the oldest supported version, which has added this method. */
export const MISSING_IN_WEBKIT = `{
  for (const { prototype } of [Map, WeakMap])
    prototype.getOrInsertComputed ??= function (key, create) {
      if (!this.has(key)) this.set(key, create(key));
      return this.get(key);
    };
}
`;
