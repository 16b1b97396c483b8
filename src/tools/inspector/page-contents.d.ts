/** The text of each file of the page, by its name. `scripts/build/build-page.mjs` writes this module. */
export declare const contents: Readonly<Record<string, string>>;
