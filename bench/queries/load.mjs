// Node resolves packages from the importing file, and the compiled driver is in another folder.
export const load = (name) => import(name);
